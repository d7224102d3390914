#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs the README's shell commands, unedited, on a bare Debian 11 that has only the oldest supported meson, from pip.
# That system has glibc 2.31, Python 3.9, OpenSSL 1.1.1 and Redis 6.0.
#
# The bare root is made by debootstrap in .roots/bullseye, and each run works in a new copy of it, .roots/bullseye-used. The commands have
# their own mounts, processes and network, since the README's server listens on port 6379. Only apt-get has this machine's network.
# Needs root. Exit: 0 passed, 1 failed, 77 skipped, with the reason in the last line.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/packages.sh
. tests/packages.sh
# shellcheck source=tests/system/debian_root.sh
. tests/system/debian_root.sh

bare=$PWD/.roots/bullseye root=$PWD/.roots/bullseye-used packages=python3-pip

# block_with TEXT: prints the README's first code block that has this text.
block_with() {
    awk -v wanted="$1" '/^```/ && index(text, wanted) { printf "%s", text; found = 1; exit } /^```/ { text = ""; next }
        { text = text $0 "\n" } END { exit !found }' README.md
}

# step NAME TEXT: prints that block as a part of a script. set -e ignores a failure before &&, but $? shows it.
step() {
    block_with "$2" | sed 'a [ $? = 0 ]'
    echo "echo 'ok: $1'"
}

copy_root() {
    local entry
    rm -rf "$root"
    cp -a "$bare" "$root"
    for entry in *; do
        [ "$entry" = build ] || cp -r "$entry" "$root/source"
    done
    cp /etc/resolv.conf "$root/etc"
    { apt-config dump | grep -E '^Acquire::(https?::Proxy|Check-)' || true; } >"$root/etc/apt/apt.conf.d/50host"
    echo 'APT::Get::Assume-Yes "true";' >"$root/etc/apt/apt.conf.d/50yes"
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # No package starts its server.
    printf '#!/bin/sh\nexec nsenter --net=/proc/1/ns/net /usr/bin/apt-get "$@"\n' >"$root/usr/local/bin/apt-get"
    chmod 755 "$root/usr/sbin/policy-rc.d" "$root/usr/local/bin/apt-get"
    python3 -m pip download -q --no-deps -d "$root/root" "meson==$(packages_oldest_meson)"
}

write_script() {
    block_with 'int main(void)' >"$root/root/demo.c"
    sed 's/"redlatch_lite.h"/<redlatch.h>/' "$root/root/demo.c" >"$root/source/demo.c"
    cp lite/redlatch_lite.[ch] "$root/root"
    echo 'pip3 install -q --no-index /root/meson-*'
    echo 'cd /source'
    step 'the quick start and the quick tests' ./tests/run.sh
    echo 'cd /root'
    step 'the demo with the lite edition' redlatch_lite.c
    echo 'cd /source'
    step 'the install, and the demo with the full edition' 'meson install'
    step 'redlatch run' 'redlatch run'
    # shellcheck disable=SC2016 # The script expands it.
    echo 'echo "with meson $(meson --version), $(python3 --version), $(redis-server --version | cut -d" " -f1,3)"'
}

[ "$(id -u)" = 0 ] || skip 'a Debian 11 root needs root'
unshare --mount --pid --net --fork true 2>/dev/null || skip 'this machine allows no namespaces'
mkdir -p .roots
exec 9>"$bare.lock"
flock 9
[ "$(cat "$bare/complete" 2>/dev/null)" = "$packages" ] || make_root bullseye "$bare" "$packages"
copy_root
write_script >"$root/readme.sh"

# The first process keeps this machine's network for apt-get, so it must not be replaced by the last command.
# shellcheck disable=SC2016 # The inner shells expand them.
unshare --mount --pid --fork --kill-child bash -euc '
    mount --make-rprivate /
    mount --bind "$1" "$1"
    mount -t proc proc "$1/proc"
    mount --rbind /dev "$1/dev"
    unshare --net bash -euc "ip link set lo up; exec \"\$@\"" bash chroot "$1" env -i HOME=/root DEBIAN_FRONTEND=noninteractive \
        PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -e /readme.sh </dev/null
    exit
' bash "$root"
