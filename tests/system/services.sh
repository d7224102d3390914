#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The example services do what their first lines say, each beside a second copy of itself.
# usage: services.sh CRON_GUARD WORKER_POOL [LOCK_SERVER]
set -euo pipefail
cron_guard=$(realpath "$1") worker_pool=$(realpath "$2") lock_server=${3:+$(realpath "$3")}
# shellcheck source=tests/system/fleet/servers.sh
. "$(dirname "$0")/fleet/servers.sh"
servers_start 3 tcp
urls=$(servers_urls)
cd "$servers_dir"

# expect WHAT GOT WANTED
expect() {
    [ "$2" = "$3" ] || {
        echo "$1: $2, not $3"
        exit 1
    }
}

status_of() {
    status=0
    "$@" || status=$?
}

# One of two that start at once runs the command, and nobody runs it again within the period.
"$cron_guard" "$urls" nightly 60 sh -c 'echo ran >>runs; sleep 0.3' &
"$cron_guard" "$urls" nightly 60 sh -c 'echo ran >>runs; sleep 0.3'
wait $!
"$cron_guard" "$urls" nightly 60 sh -c 'echo ran >>runs'
expect 'runs of a cron job' "$(wc -l <runs)" 1
status_of "$cron_guard" "$urls" failing 60 sh -c 'exit 3'
expect 'status of a command that fails' "$status" 3
status_of "$cron_guard" "$urls" long 1 sleep 600 2>errors
expect 'status of a command that was killed' "$status" 1
grep -q 'timed out, killed' errors
status_of "$cron_guard" redis://127.0.0.1:1 nightly 60 true 2>errors
expect 'status without a server' "$status" 75
grep -q 'Connection refused' errors

# Each job is done once, whoever does it.
mkdir jobs
for i in $(seq 100); do : >"jobs/$i.job"; done
"$worker_pool" "$urls" jobs &
"$worker_pool" "$urls" jobs
wait $!
expect 'jobs that are done' "$(find jobs -name '*.job.done' | wc -l)" 100
expect 'times that jobs were done' "$(cat jobs/* | wc -l)" 100

# The second waits while the first holds. A visitor that hung up while it waited is not served.
if [ -n "$lock_server" ]; then
    lock_server_start "$lock_server" "$urls"
    first_port=$port
    lock_server_start "$lock_server" "$urls" # before there is a connection that it would inherit
    exec 3<>"/dev/tcp/127.0.0.1/$first_port" 4<>"/dev/tcp/127.0.0.1/$port" 5<>"/dev/tcp/127.0.0.1/$port"
    echo hourly >&3
    read -r -t 20 answer <&3
    expect 'the first answer' "${answer%%:*}" held
    echo hourly >&4
    exec 4>&-
    echo hourly >&5
    ! read -r -t 1 answer <&5 || expect 'the answer while another holds the lock' "$answer" none
    exec 3>&-
    read -r -t 20 answer <&5
    expect 'the answer after that' "${answer%%:*}" held
fi
echo 'all services behave'
