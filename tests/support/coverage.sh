#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Measures the line coverage of lib/, in a build with gcov.
#
# usage: coverage.sh reset|report BUILD
set -euo pipefail
cd "$(dirname "$0")/../.."

least=90
if [ "$1" = reset ]; then
    find "$2" -name '*.gcda' -delete
    exit
fi
venv=$2/gcovr # Debian's gcovr cannot read the output of GCC 16.
python3 -m venv "$venv"
"$venv/bin/pip" --quiet --disable-pip-version-check install gcovr==8.9
"$venv/bin/gcovr" --root . --filter lib/ --fail-under-line "$least" "$2" | tee "$2/coverage.txt"
awk '$1 == "TOTAL" { print "note: line coverage of lib/: " $4 " of " $2 " lines" }' "$2/coverage.txt"
echo "ok: at least $least % of the lines of lib/ are covered"
