#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Prints the failover tables of docs/performance.md and bench/results.md: redlatch, redis-py and Redisson on real Sentinels and clusters.
# Installs and builds what is missing. A run of all faults takes about seven minutes.
#
# usage: bench/peers/failover.sh [RUNS]      default: 3
# Exit: 0, or 1 if redlatch had two holders or something failed.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=build/peers

missing=(c)
[ -d $out/pip/redis ] || missing+=(python)
[ -e $out/java/RedissonFailover.class ] || missing+=(java)
bench/peers/install.sh "${missing[@]}" >&2

peers=()
[ ! -d $out/pip/redis ] || peers+=(redis-py "env PYTHONPATH=$out/pip python3 bench/peers/python/redis_py_failover.py")
[ ! -e $out/java/RedissonFailover.class ] || peers+=(Redisson "java -XX:TieredStopAtLevel=1 -cp '$out/java:$out/java/*' RedissonFailover")
$out/c/bench/peers/peer_failover "${1:-3}" "${peers[@]}"

workers=("$out/c/bench/peers/peer_failover --worker")
for ((i = 1; i < ${#peers[@]}; i += 2)); do
    workers+=("${peers[i]}")
done
exec $out/c/bench/peers/peer_maintenance "${1:-3}" $out/c/tools/redlatch/redlatch "${workers[@]}"
