#!/bin/sh
# SPDX-License-Identifier: MIT
# Each source file says its licence in its first line, or in the second one after #!.
# usage: spdx.sh [--add]      (from anywhere; --add writes the line where it is missing)
set -eu
cd "$(dirname "$0")/../.."
words='SPDX-License-Identifier: MIT'
missing=0

# Not what is generated or fetched.
list() {
    find . \( -name 'build*' -type d -o -name .git -o -name .roots -o -name node_modules \) -prune -o -type f \( \
        -name '*.[ch]' -o -name '*.[ch]pp' -o -name '*.map' -o -name '*.pml' -o -name '*.java' -o -name '*.js' -o -name '*.go' -o \
        -name '*.rs' -o -name '*.py' -o -name '*.sh' -o -path './tests/*.toml' -o -name '*.sql' -o -name '*.yaml' -o -name meson.build -o \
        -name meson_options.txt -o -name Makefile -o -name CMakeLists.txt -o -name '*.cmake.in' -o -path ./.ci/run -o \
        -path ./packaging/debian/rules \) -print | sort
}

# as_comment FILE: the line, as the language of the file has comments.
as_comment() {
    case $1 in
    *.[ch] | *.[ch]pp | *.map | *.pml) echo "/* $words */" ;;
    *.java | *.js | *.go | *.rs) echo "// $words" ;;
    *.sql) echo "-- $words" ;;
    *) echo "# $words" ;;
    esac
}

files=$(list)
[ -n "$files" ] || { echo 'no sources to check'; exit 1; }
for file in $files; do
    line=$(as_comment "$file")
    after=0
    case $(head -n 1 "$file") in '#!'*) after=1 ;; esac
    [ "$(sed -n "$((after + 1))p" "$file")" != "$line" ] || continue
    if [ "${1:-}" = --add ]; then
        copy=$(mktemp)
        { head -n "$after" "$file" && echo "$line" && tail -n "+$((after + 1))" "$file"; } >"$copy"
        cat "$copy" >"$file" # which keeps its mode
        rm "$copy"
    else
        echo "${file#./}: there should be: $line"
        missing=1
    fi
done
exit "$missing"
