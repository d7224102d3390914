#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Makes the archive of the sources as they are here, redlatch-VERSION.tar.xz in DIRECTORY, and prints its name. (A release's is made by
# `meson dist`, which takes what was committed and runs the tests.)
# usage: archive.sh DIRECTORY
set -euo pipefail
directory=$(realpath "$1")
cd "$(dirname "$0")/.."
version=$(sed -nE "s/^  version: '([0-9.]+).*/\1/p" meson.build)
[ -n "$version" ] || { echo "meson.build tells no version"; exit 1; }

files() {
    if git rev-parse --is-inside-work-tree >/dev/null 2>&1; then
        git ls-files -z --cached --others --exclude-standard
    else
        find . -name 'build*' -type d -prune -o -name .roots -prune -o -path ./amalgamation -prune -o -name .git -prune -o -type f -printf '%P\0'
    fi
}

generated=$(mktemp -d)
trap 'rm -rf "$generated"' EXIT
packaging/amalgamate.py "$generated/amalgamation"

files | while read -rd '' file; do
    [ ! -e "$file" ] || printf '%s\0' "$file" # removed, and not committed yet
done | tar --create --xz --owner 0 --group 0 --transform "s,^,redlatch-$version/," --file "$directory/redlatch-$version.tar.xz" \
    --null --files-from - --directory "$generated" amalgamation
echo "$directory/redlatch-$version.tar.xz"
