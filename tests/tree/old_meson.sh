#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The README's two scripts name the remedy for a meson that is too old, and accept any other.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
PATH=$work:$PATH

pretend() {
    printf '#!/bin/sh\necho %s\n' "$1" >"$work/meson"
    chmod +x "$work/meson"
}

pretend 0.56.2
for command in examples/quickstart.sh 'tests/run.sh --only unit/flow'; do
    if $command >"$work/said" 2>&1 || ! grep 'pip3 install --upgrade meson' "$work/said"; then
        cat "$work/said" && echo "$command has named no remedy" && exit 1
    fi
done
for version in 0.61.0 0.64.1 1.0.1 1.10.0; do
    pretend $version
    bash -c '. tests/packages.sh; packages_need meson'
done
