#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs every command and program in README.md and docs/, as a reader would: the README's commands install redlatch (into a
# temporary prefix), and everything else uses that installation and real servers. Also checks the ACL lines.
# usage: documents.sh "CC" SINGLE REDLOCK      (two of the examples)
#
# By the language of a code block:
#   sh        run by bash; must succeed
#   c         a program, or else the body of a function that sets rc; must return 0. It is compiled by the page's last `cc` command
#             before it (in the README, after it), or else with the flags of pkg-config. Only warnings are added
#   python    run by python3; must succeed
#   crontab   its jobs are run twice, as on two hosts; each must run once. manual/cli_recipes.py adds faults
#   ini       a config file for redlatch; it must grant a lock of its max_ttl_ms, or of 30 s, and doctor must find no fault with it
#   text      not run
# The config file of cli.md is installed as `locks`. The servers are vouched for, but the README's program also meets new ones.
# The ports 6380 to 6382 stand for three servers, 6379 for the last of them, and 6390 for one with TLS. The ID of --id stands for the holder's.
set -euo pipefail
shopt -s extglob
read -ra cc <<<"$1"
single=$(realpath "$2") redlock=$(realpath "$3")
cd "$(dirname "$0")/../.."
for tool in meson openssl; do
    command -v "$tool" >/dev/null || { echo "SKIP: $tool is not installed" && exit 77; }
done
pkg-config --exists libevent_core openssl || { echo 'SKIP: the examples need libevent and OpenSSL' && exit 77; }
# shellcheck source=tests/packages.sh
. tests/packages.sh
# shellcheck source=tests/support/servers.sh
. tests/support/servers.sh
# shellcheck source=examples/deployments.sh
. examples/deployments.sh
servers_start 3 tcp
servers_start 1 tls
server_program=$(command -v "$server_program") # The bare name is redirected below.
work=$servers_dir
documents=(README.md docs/*.md docs/man/examples.md examples/*/README.md)
failed=0
declare -A count=()

complain() {
    echo "$*"
    failed=1
}

# The reader's directory: a copy of the source tree, with the files that the examples mention.
mkdir "$work/tree" "$work/blocks"
cp -r LICENSE README.md CHANGELOG.md meson.build meson_options.txt docs examples include lib lite packaging share tools "$work/tree"
cp lite/redlatch_lite.[ch] "$work/tree"
mv "$SSL_CERT_FILE" "$work/tree/ca.crt"
unset SSL_CERT_FILE
printf '#!/bin/sh\necho ran >>report.log\n' | tee "$work/tree/poll.sh" >"$work/tree/report.sh"
printf '#!/bin/sh\necho mailer is running\n' >"$work/tree/mailer"
chmod +x "$work/tree/report.sh" "$work/tree/poll.sh" "$work/tree/mailer"
export PREFIX=$work/prefix REDIS_PORT=${SERVER_URLS[0]##*:}
export CCACHE_DIR=${CCACHE_DIR:-$(ccache --get-config cache_dir 2>/dev/null || true)} HOME=$work/home

# Commands that would change this machine, or reach its own Redis, are redirected.
# shellcheck disable=SC2317 # called by the blocks
{
    apt-get() { [ "$1" = install ] && [ -z "$(packages_missing "${@:2}")" ]; }
    redis-cli() { command redis-cli -p "$REDIS_PORT" "$@"; }
    redis-server() { :; }
}
export -f apt-get redis-cli redis-server packages_missing package_there

# extract DOCUMENT: writes its code blocks to blocks/LINE.LANGUAGE, with the ports of our servers and our prefix.
# Optimizing the one-file build takes half a minute, and is left to amalgamation/run.sh.
# The flags of the compiler command that applies to a block go to blocks/.LINE.LANGUAGE.
extract() {
    rm -f "$work"/blocks/* "$work"/blocks/.[0-9]*
    sed -E "s/:(6379|6382)\b/:$REDIS_PORT/g; s/:6380\b/:${SERVER_URLS[1]##*:}/g; s/:6381\b/:${SERVER_URLS[2]##*:}/g
        s/:6390\b/:${SERVER_URLS[3]##*:}/g; s|[$]HOME/[.]local|$PREFIX|g; s/^cc -Os /cc -O0 /
        s/--id ID /--id ${holder_id-} /" "$1" | awk -v directory="$work/blocks" '
        match($0, /(^|`)cc [a-z]+[.]c [^`]*/) { flags = substr($0, RSTART, RLENGTH); gsub(/^`?cc [a-z]+[.]c | -o [a-z]+| && .*/, "", flags) }
        /^ *```c$/ { pending[++blocks] = sprintf("%s/.%04d.c", directory, NR) }
        flags { for (; blocks; blocks--) print flags > pending[blocks] }
        /^ *```/ { file = file ? "" : sprintf("%s/%04d.%s", directory, NR, $1 == "```" ? "text" : substr($1, 4)); next }
        file { print > file }'
}

run_sh() {
    # These two build and test everything, and CI runs them itself.
    grep -vE '^\./(examples/quickstart|tests/run)\.sh( +#.*)?$' "$1" >"$work/lines" || return 0
    if grep -q redlatch_lite.c "$1"; then
        cp "$work/demo.c" demo.c
    else
        sed 's/"redlatch_lite.h"/<redlatch.h>/' "$work/demo.c" >demo.c
    fi
    # What the README exports stays in effect for the reader.
    # shellcheck disable=SC2016 # expanded by the block's shell
    echo 'export -p | grep -E "^declare -x (PATH|PKG_CONFIG_PATH|LD_LIBRARY_PATH)=" | sed "s/^declare -x/export/" >.environment' >>"$work/lines"
    # A block has to select its own servers, unless it is one that acts on those that the reader has selected.
    grep -qE '^redlatch (break|trust) ' "$1" || unset REDLATCH_CONFIG
    bash -euo pipefail "$work/lines"
}

run_python() {
    python3 "$1"
}

run_c() {
    local given=${1%/*}/.${1##*/} flags
    [ -s "$given" ] || pkg-config --cflags --libs redlatch >"$given"
    echo '__attribute__((unused)) static _Bool do_some_work(void) { static int steps; return ++steps < 3; }' >"$work/context.h"
    # Each block has a period of its own, so that no job waits for another. Only cli_recipes.py lets lite's job stay for late hosts.
    echo "__attribute__((unused)) static const long due = $((10#$(basename "$1" .c)));" >>"$work/context.h"
    if grep -q '^int main' "$1"; then
        cp "$1" "$work/example.c"
    else
        cat >"$work/example.c" <<END
$(printf '#include <%s.h>\n' redlatch stdbool stdio stdlib string time unistd)
$(grep '^#include' "$1")
int main(void)
{
    rl_client *client, *store;
    rl_report *report;
    if (rl_client_new("${SERVER_URLS[0]}", NULL, &client, NULL) || rl_client_new("${SERVER_URLS[1]}", NULL, &store, NULL) ||
        rl_report_new(&report))
        return 1;
    {
$(sed '/^#include/d; s/until = time(NULL) + [0-9]*/until = 0/' "$1")
        puts(rl_strstatus(rc));
        return rc != RL_OK;
    }
}
END
    fi
    eval "flags=($(cat "$given"))"
    "${cc[@]}" -Wall -Wextra -Wno-unused-parameter -Wpedantic -Werror -iquote . -include "$work/context.h" "$work/example.c" \
        -o "$work/example" "${flags[@]}" && timeout 60 "$work/example"
}

run_crontab() {
    rm -f report.log
    sed -E "s|^PATH=/usr/local/|PATH=$PREFIX/|"'; s/^[A-Z_]+=/export &/; s/^([0-9*][^ ]* +){5}//' "$1" >"$work/lines"
    # Cron sets no LD_LIBRARY_PATH, and mails whatever is printed.
    local cron=(env -u LD_LIBRARY_PATH -u REDLATCH_CONFIG PATH=/usr/bin:/bin sh -e "$work/lines")
    { "${cron[@]}" && "${cron[@]}"; } 2>&1 | tee "$work/mail"
    [ ! -s "$work/mail" ] && [ "$(wc -l <report.log)" = "$(grep -c ^redlatch "$work/lines")" ]
}

# start_deployment CONFIG: if its URL is of Sentinels or a cluster, starts such servers and puts them there, without a password.
start_deployment() {
    local seeds
    ports=()
    case $(cat "$1") in
    *+sentinel://*) start_sentinel_service && seeds=("${ports[@]:2}") ;;
    *+cluster://*) start_cluster rl:configured && seeds=("${ports[@]}") ;;
    *) return 0 ;;
    esac
    sed -i -E "s/locks:PASSWORD@//; s/mymaster/locks/; s/(s|node)1:[0-9]+/127.0.0.1:${seeds[0]}/; s/(s|node)2:[0-9]+/127.0.0.1:${seeds[1]}/
        s/(s|node)3:[0-9]+/127.0.0.1:${seeds[2]}/" "$1"
    redlatch trust --vouch --yes --node-timeout 5s --config "$1"
}

run_ini() {
    local flags=(--config "$1" --node-timeout 5s) ttl
    ttl=$(sed -n 's/^max_ttl_ms = //p' "$1")
    redlatch run "${flags[@]}" -t "${ttl:-30000}ms" -w 5s configured -- true && redlatch doctor "${flags[@]}"
}

# run_document DOCUMENT: its shell blocks, which may install redlatch, then the others. What they print is in $work/printed.
run_document() {
    local block language
    extract "$1"
    : >"$work/printed"
    for block in "$work"/blocks/*.sh "$work"/blocks/!(*.sh); do
        language=${block##*.}
        [ -e "$block" ] && [ "$language" != text ] || continue
        count[$language]=$((${count[$language]-0} + 1))
        [ "$language" != ini ] || start_deployment "$block"
        (cd "$work/tree" && "run_$language" "$block") >"$work/out" 2>&1 </dev/null ||
            complain "$(tail -n 30 "$work/out")"$'\n'"$1, block ${block##*/}: failed"
        cat "$work/out" >>"$work/printed"
        # shellcheck source=/dev/null
        [ ! -e "$work/tree/.environment" ] || . "$work/tree/.environment"
        ! grep -q '^redlatch break' "$block" || holder_wait
    done
}

# prints DOCUMENT PATTERN...: its blocks printed a line for each.
prints() {
    local pattern
    for pattern in "${@:2}"; do
        grep -qxE "$pattern" "$work/printed" || complain "$1: nothing printed $pattern"
    done
}

# The commands of operations.md need a held lock, and breaking it must end the holder.
holder_start() {
    mkfifo "$work/held"
    redlatch run -q -t 6s invoice-42 -- sh -c 'echo; exec sleep 30' >"$work/held" &
    holder=$!
    server_pids+=("$holder")
    read -r -t 60 <"$work/held" || complain 'there is no lock to look at'
    holder_id=$(redlatch status --json invoice-42 | sed -E 's/"servers".*//; s/.*"id": ?"([0-9a-f]+)".*/\1/')
}

holder_wait() {
    local status=0
    wait "$holder" || status=$?
    unset 'server_pids[-1]'
    echo "the holder exited with $status" >>"$work/printed"
}

# first_program NAME EDITION: starts the README's program on the last server. It writes to $work/NAME, and ends that with its status and time.
first_program() {
    local flags=(lite/redlatch_lite.c -Ilite -lhiredis -pthread) include='"redlatch_lite.h"'
    [ "$2" = lite ] || { read -ra flags < <(pkg-config --cflags --libs redlatch) && include='<redlatch.h>'; }
    sed "s|\"redlatch_lite.h\"|$include|; s|${SERVER_URLS[0]}|${SERVER_URLS[-1]}|" "$work/demo.c" >"$work/$1.c"
    "${cc[@]}" "$work/$1.c" "${flags[@]}" -o "$work/$1.program"
    (
        began=$SECONDS status=0
        timeout 120 "$work/$1.program" || status=$?
        echo "status $status after $((SECONDS - began)) s"
    ) >"$work/$1" 2>&1 &
    first_programs+=($!)
}

# Each waits for half a minute, so they run beside the other pages, on servers that those leave alone.
first_programs_start() {
    local edition
    for edition in lite full; do
        servers_start 1 unix unvouched
        first_program "new-$edition" "$edition"
    done
    servers_start 1 unix
    command redis-cli -s "${SERVER_URLS[-1]#unix://}" set rl:invoice-42 another >/dev/null
    first_program busy full
    SERVER_CLI=("${SERVER_CLI[@]:0:4}")
}

# first_program_said NAME PATTERN
first_program_said() {
    [[ $(<"$work/$1") =~ $2 ]] || complain "README.md: its program, in the case $1, printed: $(<"$work/$1")"
}

first_programs=()
extract README.md
cp "$(grep -l '^int main' "$work"/blocks/*.c)" "$work/demo.c"
extract docs/cli.md
install -D "$work"/blocks/*.ini "$HOME/.config/redlatch/locks.conf"
for document in "${documents[@]}"; do
    for address in "${SERVER_CLI[@]}"; do
        # shellcheck disable=SC2086 # the address is two words
        command redis-cli $address flushall >/dev/null
    done
    servers_vouch
    servers_vouch lock:
    [ "$document" != docs/operations.md ] || holder_start
    run_document "$document"
    case $document in
    README.md)
        [ "$failed" = 0 ] || exit 1 # nothing works without the installation
        prints "$document" 'one at a time'
        [ "$(grep -cx locked "$work/printed")" = 3 ] || complain "$document: its program has not locked with each edition"
        first_programs_start
        export REDLATCH_CONFIG=locks
        ;;
    docs/embedding.md)
        prints "$document" 'old client: \[\]' OK 'new client: 75'
        redlatch run -t 10s -w 30s report -- true || complain "$document: the old lock also excludes the default prefix"
        ;;
    docs/fencing.md) prints "$document" 'token [0-9]{16}' ;;
    docs/cli.md) prints "$document" deploying 'nobody is deploying' 'token [0-9]+' 'mailer is running' ;;
    docs/operations.md)
        prints "$document" 'rl:invoice-42' '[0-9a-f]{32}:.*' '[0-9]{3,4}' 'the holder exited with 79' 'redlatch_locks_held 0'
        ! grep -q Retry-After "$work/printed" || complain "$document: Retry-After is printed without a grace period"
        # shellcheck disable=SC2086 # the address is two words
        command redis-cli ${SERVER_CLI[0]} flushall >/dev/null
        (cd "$work/tree" && run_c "$(grep -l Retry-After "$work"/blocks/*.c)") >"$work/printed" 2>&1 || true
        prints "$document" 'Retry-After: (2[0-9]|3[01])'
        ;;
    docs/servers.md) prints "$document" ok ;;
    esac
done
for language in sh c python crontab ini; do
    [ -n "${count[$language]-}" ] || complain "no block of $language was found"
done

# The installation has its man pages, and the README's program says why it waits, and reports a failure.
[ -s "$PREFIX/share/man/man3/rl_acquire.3" ] || complain 'rl_acquire(3) is not installed'
tests/platforms/installed_manual.sh "$PREFIX/share/doc/redlatch" || failed=1
wait "${first_programs[@]}"
for edition in lite full; do
    first_program_said "new-$edition" $'^waiting: [^\n]*grace period[^\n]*trust=all[^\n]*\nlocked\nstatus 0 after ([3-9][0-9]|1[0-9][0-9]) s$'
done
first_program_said busy $'^waiting: [^\n]*\n[^\n]* [^\n]*\nstatus 1 '

# The documented ACL line is enough.
acl=$(grep -m1 '^ACL SETUSER locks' docs/servers.md)
read -ra words <<<"$acl"
redis-cli "${words[@]}" >/dev/null
url=redis://locks:CHANGE-THIS@${SERVER_URLS[0]#redis://}
"$redlock" "$url" || complain 'check, acquire and release fail for the documented user'
"$single" "$url" || complain 'extend fails for the documented user'
redis-cli acl log | sed -n '/^object$/ { n; p }' | sort -u >"$work/out"
! grep -vxE 'time|config\|get|client\|setinfo' "$work/out" || complain 'the documented user was denied more than optional commands'

# So is the line for those who only inspect.
read -ra words < <(grep -m1 '^ACL SETUSER inspector' docs/servers.md)
redis-cli "${words[@]}" >/dev/null
redis-cli set rl:inspected somebody px 600000 >/dev/null
for command in 'status --all' 'status inspected' 'wait -w 1m unused'; do
    # shellcheck disable=SC2086 # the command is several words
    REDLATCH_URLS=${url/locks/inspector} redlatch $command --node-timeout 5s >/dev/null || complain "$command fails for the inspector"
done

# After the steps of a rotation, only the new password works.
sed -nE 's/^[0-9]\. `(ACL SETUSER .*)`$/\1/p' docs/servers.md | redis-cli >/dev/null
[ "$(redis-cli auth locks NEW-PASSWORD)" = OK ] || complain 'the new password is refused'
[ "$(redis-cli auth locks OLD-PASSWORD)" != OK ] || complain 'the old password still works'

[ "$failed" = 0 ] && echo "${count[c]} programs and ${count[sh]} shell blocks are right"
exit "$failed"
