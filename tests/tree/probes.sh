#!/bin/sh
# SPDX-License-Identifier: MIT
# The probes of the library are those that docs/operations.md lists.
# usage: probes.sh LIBREDLATCH.SO
set -eu
docs=$(dirname "$0")/../../docs/operations.md
command -v readelf >/dev/null || { echo 'SKIP: readelf is not installed' && exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
readelf -n "$1" | awk '/Provider: redlatch$/ { ours = 1; next } ours && /Name: / { print $2 } { ours = 0 }' | sort -u >"$work/library"
sed -nE 's/^\| `([a-z_]+)` \| .*`name`.*|^\| `(node[a-z_]*)` \| `server`.*/\1\2/p' "$docs" | sort >"$work/documented"
diff "$work/library" "$work/documented" || { echo 'the probes of the library (<) and those of docs/operations.md (>) differ' && exit 1; }
[ -s "$work/library" ] && echo "$(wc -l <"$work/library") probes"
