#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The test of the tests: the bugs of this directory are planted one by one into a copy of lib/, and each must be found, by the simulation or by
# a test that its patch names.
#
# usage: run.sh DIRECTORY [NAME...]
#   Builds in DIRECTORY; only the bugs NAME..., if given. Prints for each the seed that found it, and what was seen; this is also left
#   in DIRECTORY/table. A seed that fails without the bug, too, shows nothing.
#   Exit: 0 all found, 1 one was not found or no longer applies, 77 skipped.
#
# A bug is a patch whose first line tells what it is. If the second is "unit NAME", tests/unit/test_NAME.c has to find it, and if it is "real NAME",
# tests/real/test_NAME.c, with a real server. "seed N" is where the simulation begins, for one that it finds late: that only saves time.
# One that no longer applies, because lib/ has changed, has to be made anew.
# In a script it needs no new digest: no server knows the old one then, and the script is sent whole.
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD
most_seeds=30000
jobs=$(nproc)

die() {
    echo "$*" >&2
    exit 1
}

skip() {
    echo "SKIP: $*"
    exit 77
}

# test_of NAME: the test that has to find it, "unit/test_NAME" or "real/test_NAME"; nothing = the simulation has to.
test_of() {
    sed -nE '2s/^(unit|real) /\1\/test_/p' "tests/mutations/$1.patch"
}

# compile DIRECTORY LIB FILE...: into objects in DIRECTORY, with the headers of LIB. Without assertions: the test is to find the bug by itself.
compile() {
    local dir=$1 lib=$2
    shift 2
    mkdir -p "$dir"
    (cd "$dir" && printf '%s\0' "$@" | xargs -0 -n 4 -P "$jobs" "${CC:-cc}" -c -std=c11 -D_GNU_SOURCE -O2 -DNDEBUG \
        -DRL_VERSION_STRING='"0"' -DTS_TLS=0 "${first[@]}" -iquote "$lib" -iquote "$root/tests/sim" -I"$root/tests/support" \
        -I"$root/include" "${cflags[@]}")
}

# build NAME [TEST]: the simulation, or that test, over the library in $out/NAME/lib: $out/NAME/sim, or unit_test_x. What the test brings takes
# the place of what is in the archive. Where no header differs from the plain ones, only the files that do are compiled.
build() {
    local dir=$out/$1 test=${2:-sim} from=$out/plain
    local -a sources changed first=()
    case $test in
    sim) sources=("$root"/tests/sim/*.c) ;;
    unit/*) sources=("$root/tests/$test.c" "$root/tests/support/resp.c") ;;
    real/*)
        sources=("$root/tests/$test.c" "$root"/tests/support/{check,hostile,net,proxy,resp,server,sha1}.c)
        first=(-DTS_CLOCK="\"LD_PRELOAD=$out/clock.so\"" -iquote "$root/tests/support") # lib has a check.h, too
        ;;
    esac
    test=${test/\//_}
    rm -f "$dir"/lib/{event,tls}.c
    mapfile -t changed < <(diff -rq "$from/lib" "$dir/lib" | sed -n 's/^Files .* and \(.*\) differ$/\1/p')
    if [ "$1" = plain ] || printf '%s\n' "${changed[@]}" | grep -q '\.h$'; then
        from=$dir changed=("$dir"/lib/*.c)
    fi
    if [ ! -e "$dir/lib.a" ]; then
        [ "$from" = "$dir" ] || cp "$from/lib.a" "$dir/lib.a"
        compile "$dir/objects" "$dir/lib" "${changed[@]}" && ar rcs "$dir/lib.a" "$dir"/objects/*.o || return
    fi
    [ -e "$from/$test.objects" ] || compile "$from/$test.objects" "$from/lib" "${sources[@]}" || return
    "${CC:-cc}" "$from/$test.objects"/*.o "$dir/lib.a" -o "$dir/$test" "${libs[@]}" ${2:+-lcmocka} -pthread
}

# passes_plain TEST: without a bug; prints the end of what it says if not.
passes_plain() {
    "$out/plain/${1/\//_}" >"$out/plain/log" 2>&1 || { tail -n 40 "$out/plain/log" && false; }
}

# try_test NAME TEST: prints which case found it.
try_test() {
    local dir=$out/$1 said
    build "$1" "$2" || die "$1 does not compile"
    if said=$(timeout 200 "$dir/${2/\//_}" 2>&1); then
        echo '- NOT FOUND'
    else
        echo "- ${2#*/}: $(sed -nE 's/^(\[  (FAILED|ERROR) +\] |ts: )([a-z_0-9]+)(: time limit.*)?$/\3/p' <<<"$said" | head -n 1)"
    fi
}

# try NAME: plants the bug and looks for it; leaves a line "NAME SEED WORDS" in $out/NAME/found.
try() {
    local name=$1 dir=$out/$1 test what said from status=0
    rm -rf "$dir"
    mkdir -p "$dir"
    cp -r lib "$dir/lib"
    if ! patch -s -p1 --fuzz=0 -d "$dir" <"tests/mutations/$name.patch" >"$dir/log" 2>&1; then
        cat "$dir/log"
        die "$name.patch no longer applies"
    fi
    test=$(test_of "$name")
    if [ -n "$test" ]; then
        what=$(try_test "$name" "$test")
        printf '%-25s %6s  %s\n' "$name" "${what%% *}" "${what#* }" >"$dir/found"
        return
    fi
    build "$name" || die "$name does not compile"
    # A bug may also show by a crash, or by an endless loop: nothing but that takes so long, however busy the machine is.
    from=$(sed -nE '2s/^seed ([0-9]+)$/\1/p' "tests/mutations/$name.patch")
    said=$(timeout 600 "$dir/sim" "${from:-1}" "$most_seeds" 2>&1) || status=$?
    what=$(sed -n 's/^seed \([0-9]*\) failed: /\1 /p' <<<"$said")
    case $status in 0 | 124) what="- NOT FOUND" ;; esac
    [ -n "$what" ] || what="? ended with status $status"
    if [[ $what =~ ^([0-9]+) ]] && ! "$out/plain/sim" "${BASH_REMATCH[1]}" 1 >"$dir/log" 2>&1; then
        what="- SEED ${BASH_REMATCH[1]} FAILS WITHOUT IT: NOT FOUND"
    fi
    printf '%-25s %6s  %s\n' "$name" "${what%% *}" "${what#* }" >"$dir/found"
}

[ $# -ge 1 ] || die "usage: run.sh DIRECTORY [NAME...]"
mkdir -p "$1"
out=$(cd "$1" && pwd)
shift
command -v patch >/dev/null || skip 'patch is not installed'
for lua in lua5.1 lua-5.1 lua51 ''; do
    [ -n "$lua" ] || skip 'Lua 5.1 is not installed'
    ! pkg-config --exists "$lua" || break
done
read -ra cflags <<<"$(pkg-config --cflags "$lua" hiredis)"
read -ra libs <<<"$(pkg-config --libs "$lua" hiredis)"
names=("$@")
if [ ${#names[@]} = 0 ]; then
    for patch in tests/mutations/*.patch; do
        names+=("$(basename "$patch" .patch)")
    done
fi

rm -rf "$out/plain"
mkdir "$out/plain"
cp -r lib "$out/plain/lib"
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC tests/support/clock.c -o "$out/clock.so"
build plain || die 'the library does not compile'
for test in $(for name in "${names[@]}"; do test_of "$name"; done | sort -u); do
    build plain "$test" || die "$test does not compile"
    passes_plain "$test" || { echo "$test failed once without a bug, and is run once more" && passes_plain "$test"; } ||
        die "$test fails without a bug"
done
for name in "${names[@]}"; do
    rm -f "$out/$name/found"
done
running=0
for name in "${names[@]}"; do
    [ "$running" -lt "$jobs" ] || { wait -n || true; running=$((running - 1)); }
    (try "$name") &
    running=$((running + 1))
done
wait || true

missed=' (NOT FOUND|COULD NOT BE TRIED)$'
printf '%-25s %6s  %s\n' bug seed 'what was seen' >"$out/table"
for name in "${names[@]}"; do
    if [ -e "$out/$name/found" ]; then
        cat "$out/$name/found"
    else
        printf '%-25s %6s  %s\n' "$name" - 'COULD NOT BE TRIED'
    fi
done >>"$out/table"
failed=$(grep -cE "$missed" "$out/table" || true)
echo "$((${#names[@]} - failed)) of ${#names[@]} bugs found within $most_seeds seeds" >>"$out/table"
cat "$out/table"
grep -E "$missed" "$out/table" || true # once more: of a long log only the end is shown
[ "$failed" = 0 ]
