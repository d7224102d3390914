#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The one file of the release archive: the example that vendors it, its warnings, its global names, and the size of the README's program.
#
# RL_TEST_TIER=ci omits the optimized builds with TLS. Prints a line beginning with "ok: " for each thing that works.
# CPPFLAGS and LDFLAGS may name another hiredis.
set -euo pipefail
root=$(realpath "$(dirname "$0")/../../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
# -Wredundant-decls finds a variable that two sources define. Hosts such as PostgreSQL add `style`, which the file switches off.
strict=(-Wall -Wextra -Wconversion -Werror -Wredundant-decls)
style=(-Wshadow -Wdeclaration-after-statement)
without_modules=(-DRL_WITH_{SENTINEL,CLUSTER,SHARED,MULTI,OWNERS}'=0')
read -ra other_hiredis <<<"${CPPFLAGS:-} ${LDFLAGS:-}"

fail() {
    echo "$*"
    exit 1
}

tar -xf "$("$root/packaging/archive.sh" .)" --strip-components 1
cp -r examples/vendored project
cp -r amalgamation project/redlatch
make -C project CFLAGS="-O0 -fPIC ${strict[*]}"
"$root/tests/platforms/takes_a_lock.sh" project/app
! nm -g --defined-only project/redlatch.o | grep -vE ' rli?_\w+$' || fail 'a global name is outside rl_ and rli_'
echo 'ok: a Makefile project vendors the file of the archive'

# The dynamic linker can replace only what a module refers to by a relocation.
cc -shared "${other_hiredis[@]}" -Iamalgamation -fPIC project/app.c project/redlatch.o -lhiredis -pthread -o module.so
readelf -rW module.so >relocations
grep -q ' redisReader' relocations || fail 'the check for relocations finds none'
! grep -E ' rli?_\w+' relocations || fail "another module's copy of the file could replace these"
nm -D --defined-only module.so | grep ' rl_acquire$' >symbols || fail 'a module no longer exports the public names'
echo 'ok: calls within a module reach its own copy'

# The manual's flags for a shared library that a non-PIE program links.
if [ "${RL_TEST_TIER:-}" != ci ]; then
    cc -shared -fPIC "${other_hiredis[@]}" -DRL_API= -Wl,-Bsymbolic-functions amalgamation/redlatch.c -lhiredis -pthread -o symbolic.so
    ! readelf -rW symbolic.so | grep -E ' rli?_\w+' || fail 'with -Bsymbolic-functions, another copy could replace these'
    echo 'int main(void) { const char *(*volatile version)(void) = rl_version; return !version(); }' >address.c
    cc -fno-pie -no-pie "${other_hiredis[@]}" -include amalgamation/redlatch.h address.c ./symbolic.so -o address
    ./address
    echo 'ok: a non-PIE program takes the address of a function'
fi

# size_of LIMIT_KB FLAG...: builds the README's program, and checks its code and read-only data.
size_of() {
    gcc -Os -DNDEBUG -ffunction-sections -fdata-sections -Wl,--gc-sections "${strict[@]}" "${other_hiredis[@]}" "${@:2}" \
        -Iamalgamation demo.c amalgamation/redlatch.c -lhiredis -pthread -o demo
    bytes=$(size demo | awk 'NR == 2 { print $1 }')
    if [[ $(gcc -dumpversion)-$(gcc -dumpmachine) == 16*-x86_64-* ]]; then
        [ "$bytes" -le $(($1 * 1000)) ] || fail "the README's program has $bytes bytes of text, more than $1 KB"
    else
        echo "skipped: the limit of $1 KB is for gcc 16 on x86-64"
    fi
}

awk '/^```c$/ { inside = 1; next } inside && /^```$/ { exit } inside' README.md | sed 's/"redlatch_lite.h"/<redlatch.h>/' >demo.c
size_of 306 -std=c23 "${without_modules[@]}"
! nm demo | grep -E 'rli_(sentinel|cluster|shared|multi|slot_map|owner_judge|wait_begin|election_|finding)' ||
    fail 'the smallest program has parts of features that it does not use'
echo "note: without modules the README's program has $bytes bytes of text"
size_of 398
! nm demo | grep rl_break || fail 'a program that breaks no lock has rl_break'
nm demo | grep rli_slot_map >symbols || fail 'the check for parts of features looks for the wrong names'
echo "note: with all modules it has $bytes bytes of text"

everything=("${strict[@]}" "${other_hiredis[@]}" -DRL_WITH_TLS=1 -DRL_WITH_EVENT=1 examples/outside/outside_loop.c amalgamation/redlatch.c
    -Iamalgamation -lhiredis -lssl -lcrypto -levent_core -pthread -o on_libevent)
builds=('clang-22 -O0 -std=c23')
[ "${RL_TEST_TIER:-}" = ci ] || builds+=('clang-22 -std=gnu23 -Os' 'clang-22 -std=gnu23 -O2 -DNDEBUG' 'gcc -Os -DNDEBUG' 'gcc -O2 -std=c23' 'gcc -O2' 'gcc -O3')
for build in "${builds[@]}"; do
    $build "${everything[@]}"
    "$root/tests/platforms/takes_a_lock.sh" ./on_libevent
    echo "ok: $build, with TLS and libevent"
done
for compiler in gcc 'clang-22 -std=c23'; do
    for flags in "-DNDEBUG ${without_modules[*]}" '-DRL_WITH_TLS=1 -DRL_WITH_EVENT=1 -DOPENSSL_NO_DEPRECATED'; do
        # shellcheck disable=SC2086 # several flags
        $compiler -fsyntax-only "${strict[@]}" "${style[@]}" ${CPPFLAGS:-} $flags amalgamation/redlatch.c
    done
done
echo 'ok: gcc with its default standard, clang, and both without -I'

gcc -std=c17 -fsyntax-only amalgamation/redlatch.c 2>said && fail 'the file compiles as C17'
[ "$(grep -c 'error:' said)" = 1 ] && grep -q 'needs C23' said || fail "$(cat said)"
echo 'ok: an older standard gets one error, which names the remedy'
