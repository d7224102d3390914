#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Measures redlatch against raw hiredis, and ends with a summary of the measurements and the gates.
#
# usage: bench/run.sh [OPTION]... [SCENARIO]...
#   --quick, --headline   few short cases, or only the main figures: about two minutes
#   --nodes=N,N...        only the cases with these server counts
#   --urls=URL,URL...     these servers, where a scenario only takes locks; they are saturated, but never erased or stopped
#   --json=FILE           also write the results to FILE
# After a build, `build/bench/bench/redlatch-bench --help` lists the scenarios and all options.
# To measure your own servers, use `redlatch bench` instead.
#
# The servers are those of bench/compose.yaml where all six answer, else redis-servers of its own (RL_TEST_SERVER names
# another binary). Without arguments it then compares other libraries (bench/peers/run.py).
# Exit: 0 all gates are kept, 1 one is missed or something failed, 77 skipped with a reason.
set -euo pipefail
cd "$(dirname "$0")/.."
if [[ " $* " == *' --help '* || " $* " == *' -h '* ]]; then
    sed -n '3,/^set /s/^# \{0,1\}//p' bench/run.sh
    exit
fi
# shellcheck source=tests/support/environment.sh
. tests/support/environment.sh
# shellcheck source=tests/packages.sh
. tests/packages.sh
packages_need gcc libc6-dev pkg-config meson ninja-build libhiredis-dev libevent-dev libcmocka-dev redis-server
packages_want strace

mkdir -p build/log
if ! { [ -e build/bench/build.ninja ] || meson setup build/bench --buildtype=release -Dbench=true -Dtests=disabled -Dexamples=disabled; } \
    >build/log/bench-build.log 2>&1 || ! meson compile -C build/bench >>build/log/bench-build.log 2>&1; then
    cat build/log/bench-build.log
    exit 1
fi

# containers: the URLs of bench/compose.yaml, if a server answers at each.
containers() {
    local port all=()
    for port in 6390 6391 6392 6393 6394 6395; do
        [ "$(timeout 2 redis-cli -p $port ping 2>/dev/null)" = PONG ] || return 1
        all+=("redis://127.0.0.1:$port")
    done
    (IFS=, && echo "${all[*]}")
}

options=()
if urls=$(containers); then
    echo "servers: the containers of bench/compose.yaml; they have no unix sockets, so those cases are left out"
    options+=("--urls=$urls" "--core=${CORE:-0}")
else
    echo "servers: $("${RL_TEST_SERVER:-redis-server}" --version | cut -d' ' -f1-3), private"
fi
echo "machine: $(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg)"

status=0
build/bench/bench/redlatch-bench "${options[@]}" "$@" || status=$?
[ "$status" != 77 ] || exit 77

if [ $# = 0 ]; then
    printf '\n==== peers\n'
    python3 bench/peers/run.py || status=1
fi
exit "$status"
