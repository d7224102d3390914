#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs seeds of every range on the optimized build, and fewer of them under RL_TEST_TIER=ci. A range is the arguments of sim.
# In one world of ten there is an election; and then there are worlds with nothing else.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/packages.sh
. tests/packages.sh

runs=() found=build/release/sim.txt
ranges=('1 11000' '11001 11000' '100005 4400 10' '144005 5600 10' '1000000001 700' '2000000001 350' '3000000001 100' '4000000001 200')
ranges+=('5000000001 400' '6000000001 400' '7000000001 810' '8000000001 200' '9000000001 60' '11000000001 200')
[ "${RL_TEST_TIER:-}" != ci ] || ranges=('1 4400' '100005 2400 10' '1000000001 120' '2000000001 60' '3000000001 40' '4000000001 20' '8000000021 40' '9000000001 10')
[ "${RL_TEST_TIER:-}" != ci ] || ranges+=('5000000001 57 7' '6000000001 60' '7000000001 81' '11000000001 40')
ranges+=('10000000001 300' '12000000001 4' '13000000001 300' '14000000001 100' '15000000001 40' '16000000001 40' '17000000001 200')
package_there liblua5.1-0-dev || { echo 'SKIP: Lua 5.1 is not installed' && exit 77; }
tests/builds.sh compile release tests/sim/sim
trap 'kill "${runs[@]}" 2>/dev/null || true' EXIT
: >"$found"
for range in "${ranges[@]}"; do
    read -ra seeds <<<"$range"
    build/release/tests/sim/sim "${seeds[@]}" >>"$found" &
    runs+=($!)
done
for pid in "${runs[@]}"; do
    wait "$pid" || { cat "$found"; exit 1; }
done
read -r worlds elections < <(awk '/none failed/ { worlds += $1; n += $5 } END { print worlds, n }' "$found")
[ $((3 * elections)) -ge "$worlds" ] || { echo "only $elections elections"; exit 1; }
echo "ok: $worlds seeds"
echo "note: $worlds simulated worlds, none failed; $elections elections"
