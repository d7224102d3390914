#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Builds and tests in a Debian 13 root: clang, and newer meson, hiredis, redis, and valkey.
#
# usage: tests/platforms/debian13.sh [MESON-TEST-ARGUMENT...]
#
# The root is made by debootstrap in .roots/trixie and kept for the next run. It gets its packages from where this system's apt
# gets its own. Everything runs in namespaces of its own for mounts and processes, so nothing stays mounted or running.
# Needs root. Exit: 0 passed, 1 failed, 77 skipped, with the reason in the last line. Meson's results are in
# .roots/trixie/build/meson-logs/run-*.results.
set -euo pipefail
cd "$(dirname "$0")/../.."

root=$PWD/.roots/trixie
packages=clang,gcc,libc6-dev,meson,ninja-build,pkg-config,libhiredis-dev,libevent-dev,libuv1-dev,libssl-dev,libcmocka-dev,liblua5.1-0-dev,redis-server,valkey-server
suites=(--no-suite exhaustive --suite unit --suite sim --suite support --suite real --suite event --suite threads --suite hostile --suite tls --suite tool --suite cpp
    --suite lite --no-suite storm --no-suite examples)

# shellcheck source=tests/platforms/debian_root.sh
. tests/platforms/debian_root.sh
# shellcheck source=tests/packages.sh
. tests/packages.sh

# in_root COMMAND...: runs it in the root, with this tree under /source. What is mounted and started goes with the namespaces.
in_root() {
    # The inner shell expands them.
    # shellcheck disable=SC2016
    unshare --mount --pid --fork --kill-child bash -euc '
        root=$1 source=$2
        shift 2
        mount --make-rprivate /
        mount --bind "$source" "$root/source"
        mount -o remount,ro,bind "$root/source"
        mount -t proc proc "$root/proc"
        mount --rbind /dev "$root/dev"
        exec chroot "$root" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin CC=clang CXX=clang++ HOME=/root LC_ALL=C.UTF-8 TMPDIR=/tmp "$@"
    ' bash "$root" "$PWD" "$@"
}

# Programs of the root, with the root's hiredis inside or brought by another library, and libredlatch.so as this system builds it with its
# own: it works where that is hidden in it; else it works or is refused, as the two versions are alike or not (tests/platforms/foreign).
foreign_hiredis() {
    local kind dir library other
    for kind in enabled disabled; do
        dir=.roots/foreign-$kind
        [ -e "$dir/build.ninja" ] || meson setup "$dir" -Dhiredis_private="$kind" -Dtests=disabled -Devent=disabled -Dexamples=disabled
        meson compile -C "$dir" || return
        mkdir -p "$root/foreign/$kind"
        library=$dir/lib/$(readelf -d "$dir/lib/libredlatch.so" | sed -n 's/.*soname: \[\(.*\)\].*/\1/p')
        rm -f "$root/foreign/$kind"/libredlatch.so.*
        cp -L "$library" "$root/foreign/$kind/"
        other=$(ldd "$library" | awk '/libhiredis/ { print $3 }')
        [ -z "$other" ] || cp "$other" "$root/foreign/$kind/"
    done
    in_root sh /source/tests/platforms/foreign/two_systems.sh "$(pkg-config --modversion hiredis)"
}

[ "$(id -u)" = 0 ] || skip 'a Debian 13 root needs root'
unshare --mount --pid --fork true 2>/dev/null || skip 'this machine allows no namespaces'
mkdir -p .roots
exec 9>.roots/lock
flock 9
if [ "$(cat "$root/complete" 2>/dev/null)" != "$packages" ]; then
    make_root trixie "$root" "$packages"
fi
if [ ! -L "$root/usr/local/bin/python3" ]; then
    conda_install "$root/opt/python" python=3.15
    ln -s /opt/python/bin/python3 "$root/usr/local/bin"
fi

rm -rf "$root"/build/meson-logs/run-*
in_root sh -euc '
    if [ ! -e /build/build.ninja ]; then meson setup /build /source; fi
    meson compile -C /build
'
status=0
for server in redis-server valkey-server; do
    echo "==== on $server"
    in_root env RL_TEST_SERVER=$server /source/tests/run_tests.py /build "run-$server" --num-processes 8 "${suites[@]}" "$@" || status=1
    sed -n "s/^note /note: $server: /p; s/^cause /FAILED: $server: /p" "$root/build/meson-logs/run-$server.results" || status=1
    # The others know no server, or ask the same of it as these; so does what takes long (no_valgrind).
    suites=(--no-suite no_valgrind --suite real --suite event --suite tls --suite tool)
done
echo "==== two versions of hiredis in one process"
foreign_hiredis || status=1
exit "$status"
