#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The recipes of the guide do what their first lines say.
# usage: guide_recipes.sh STAMPEDE BREAK_LOCK TEST_BILLING
set -euo pipefail
stampede=$(realpath "$1") break_lock=$(realpath "$2") test_billing=$(realpath "$3")
# shellcheck source=tests/support/servers.sh
. "$(dirname "$0")/../support/servers.sh"
servers_start 3 unix
cd "$servers_dir"

# ask SERVER COMMAND...
ask() {
    redis-cli -s "${SERVER_URLS[$1]#unix://}" "${@:2}"
}

# take_away NAME VALUE
take_away() {
    "$break_lock" "$(servers_urls)" "$1" "$(ask 0 eval 'return redis.sha1hex(ARGV[1]):sub(1, 16)' 0 "$2")"
}

# refuses WORDS NAME VALUE
refuses() {
    ! take_away "$2" "$3" 2>error && grep "$1" error
}

# Six callers miss the same entry on a flushed server, and one of them computes it. A job's lock of that name is not touched.
ask 0 flushall
ask 0 set rl:entry job px 600000
callers=()
for i in 1 2 3 4 5 6; do
    "$stampede" "${SERVER_URLS[0]}" entry >"caller-$i" 2>>errors &
    callers+=($!)
done
for caller in "${callers[@]}"; do
    wait "$caller"
done
diff errors /dev/null
diff <(sort caller-*) <(printf "%s: $(cat entry)\n" cached cached cached cached cached computed)
[ "$(ask 0 get rl:entry)" = job ]
servers_vouch

# A caller takes the entry as soon as it appears, although a hung computation still has the lock.
ask 0 set rl:cache:awaited hung px 600000
ask 0 config resetstat
"$stampede" "${SERVER_URLS[0]}" awaited >waiter 2>errors &
caller=$!
until ask 0 info commandstats | grep -q '^cmdstat_set:'; do
    kill -0 "$caller"
    sleep 0.05
done
cp entry whole && mv whole awaited
wait "$caller"
diff errors /dev/null
grep '^cached' waiter

# Only errors that have lasted for two seconds are an outage, however long the caller has waited before. Computing takes half a second.
ask 0 set rl:cache:troubled rival px 600000
"$stampede" "${SERVER_URLS[0]}" troubled >waiter 2>errors &
caller=$!
sleep 1
failing_since=$(date +%s%3N)
ask 0 acl setuser default -@scripting -set
wait "$caller"
[ $(($(date +%s%3N) - failing_since)) -ge 2450 ]
ask 0 acl setuser default +@all
grep '^computed' waiter

# Without a server, a hit is served and a miss is computed.
"$stampede" "unix://$PWD/absent" entry | grep '^cached'
"$stampede" "unix://$PWD/absent" missing 2>errors | grep '^computed'
grep 'without the lock' errors

holder=0123456789abcdef0123456789abcdef:worker stray=ffffffffffffffffffffffffffffffff:stray
ask 0 set rl:job "$stray" px 600000
for server in 1 2; do
    ask "$server" set rl:job "$holder" px 600000
    ask "$server" set rl:foreign somebody px 600000
done
take_away job "$holder"
[ "$(ask 0 get rl:job) $(ask 1 exists rl:job) $(ask 2 exists rl:job)" = "$stray 0 0" ]
refuses 'no such holder' free "$holder"
refuses 'another library' foreign somebody

"$test_billing"
