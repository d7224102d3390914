#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Two transfers in opposite directions deadlock, one starts again, and both finish.
# usage: transfer.sh TRANSFER
set -euo pipefail
transfer=$1
# shellcheck source=tests/system/fleet/servers.sh
. "$(dirname "$0")/fleet/servers.sh"
servers_start 1 tcp
servers_vouch

# On a busy machine one may finish before the other has started.
for _ in 1 2 3 4 5; do
    "$transfer" "$(servers_urls)" alice bob >"$servers_dir/one" &
    "$transfer" "$(servers_urls)" bob alice >"$servers_dir/other"
    wait $!
    cat "$servers_dir/one" "$servers_dir/other" | tee "$servers_dir/both"
    [ "$(grep -cE '^(alice|bob) [-+]100$' "$servers_dir/both")" = 4 ]
    [ "$(grep -c '^deadlock: .* holds alice and waits for bob' "$servers_dir/both")" != 1 ] || exit 0
done
exit 1
