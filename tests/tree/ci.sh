#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tests/run.sh --ci counts changes from the last release, and fails where it could not check them.
# The real runner works on a small repository, in which every stage but compat does nothing.
set -euo pipefail
command -v git >/dev/null || { echo 'SKIP: git is not installed' && exit 77; }
tests=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset CI_BASE

commit() {
    git add .
    git -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false commit -qm "$1"
}

# gives STATUS PATTERN ARGUMENT...: the runner ends with this status, and prints such a line.
gives() {
    local status=0
    tests/run.sh "${@:3}" >"$work/said" 2>&1 || status=$?
    [ "$status" = "$1" ] && grep -q "$2" "$work/said" && return
    cat "$work/said" && echo "expected of ${*:3}: status $1, and $2" && exit 1
}

mkdir -p "$work/clone/tests/"{compat,model}
cd "$work/clone"
git init -q
echo /build >.gitignore
cp "$tests"/{run,stages}.sh tests
echo 'packages_need() { :; }; packages_want() { :; }' >tests/packages.sh
tests/run.sh --list | awk '$1 != "compat" { print "stage_" $1 "() { :; }" }' >>tests/stages.sh
printf '#!/bin/sh\n[ -z "$MISSING" ] || { echo "SKIP: not installed: $MISSING"; exit 77; }\n' >tests/compat/run.py
chmod +x tests/compat/run.py
commit 'The release'
printf '1.0 %s\n\n' "$(git rev-parse --short HEAD)" >tests/compat/releases.txt
touch tests/model/changed.pml
commit 'The change'
touch CHANGELOG.md
commit 'A later commit'
git update-ref refs/remotes/origin/main HEAD

gives 0 '^model  *ok' --ci
if grep '^package ' "$work/said"; then echo 'a stage has run although its files are unchanged' && exit 1; fi
CI_BASE=missing gives 1 'git does not know that commit' --ci
MISSING=abidiff gives 1 'must not be skipped: not installed: abidiff' --ci compat
MISSING=abidiff gives 0 '^compat  *skipped' compat

git clone -q --depth 1 "file://$work/clone" "$work/shallow"
mkdir "$work/archive" build/archive
git archive HEAD | tar -x -C "$work/archive"
git archive HEAD | tar -x -C build/archive
cd build/archive
gives 1 'not a git checkout of its own' --ci
cd "$work/shallow"
gives 1 'this clone is shallow' --ci
cd "$work/archive"
GIT_CEILING_DIRECTORIES=$work gives 1 'not a usable git checkout' --ci
gives 0 '^core  *ok'
