#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The users' manual stays short. The README counts as one of its pages, and those in docs/internals do not.
# The words of upgrading.md do not count, since each reader needs only one part of it.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C.UTF-8
pages=(README.md docs/*.md)
failed=0

# at_most LIMIT COUNT WHAT
at_most() {
    echo "$2 $3, of at most $1"
    [ "$2" -le "$1" ] || failed=1
}

at_most 14 "${#pages[@]}" pages
at_most 20000 "$(($(cat "${pages[@]}" | wc -w) - $(wc -w <docs/upgrading.md)))" 'words without upgrading.md'
at_most 900 "$(wc -w <README.md)" 'words in the README'
[ "$failed" = 0 ] || echo 'The manual is too long. Leave something out, or move it to a man page.'
exit "$failed"
