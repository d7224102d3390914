#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs the drop-in under real systemd, with Debian's unit for redis-server, in a container. systemd_cases.sh has the cases.
#
# usage: tests/system/systemd.sh BUILD      a build directory with the tool, made on this Debian release
#
# The root is made by debootstrap in .roots/systemd and kept for the next run. The container has its own network, processes, mounts
# and control group, and sees the kernel's settings read-only. Needs root. Exit: 0 passed, 1 failed, 77 skipped.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")/../.."
# shellcheck source=tests/system/debian_root.sh
. tests/system/debian_root.sh

root=$PWD/.roots/systemd
packages=systemd,redis-server,procps
[ "$(id -u)" = 0 ] || skip 'this needs root'
hierarchy=$(findmnt -n -t cgroup2 -o TARGET | head -n 1)
[ -n "$hierarchy" ] || skip 'no cgroup2 hierarchy is mounted'
mkdir -p .roots
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
[ "$(cat "$root/complete" 2>/dev/null)" = "$packages" ] || make_root "$release" "$root" "$packages"

install -m 755 "$build/tools/redlatch/redlatch" "$root/usr/bin/"
ldd "$build/tools/redlatch/redlatch" | awk '/redlatch|hiredis/ { print $3 }' | xargs cp -L -t "$root/usr/lib/"
cc -shared -fPIC -D_GNU_SOURCE -o "$root/usr/lib/faults.so" tests/support/clock.c tests/system/kill_at_send.c
install -D -m 644 packaging/redis-grace-period.conf "$root/usr/share/redlatch/redis-grace-period.conf"
install -m 755 tests/system/systemd_cases.sh "$root/cases.sh"
rm -rf "$root"/{usr/lib,etc}/systemd/system/{sysinit,timers,local-fs}.target.wants "$root"/var/lib/redis/* "$root/result"
rm -rf "$root/etc/systemd/system/redis-server.service.d"
cat >"$root/etc/systemd/system/cases.service" <<'END'
[Unit]
Wants=systemd-journald.service
After=systemd-journald.service
SuccessAction=exit-force
FailureAction=exit-force
[Service]
Type=oneshot
ExecStart=/cases.sh
StandardOutput=file:/result
END

group=$hierarchy$(sed -n 's/^0:://p' /proc/self/cgroup)/redlatch-test-$$
mkdir "$group"
trap 'find "$group" -depth -type d -exec rmdir {} +' EXIT
# shellcheck disable=SC2016 # The inner shell expands them.
(
    echo "$BASHPID" >"$group/cgroup.procs"
    exec timeout -s KILL 600 unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child bash -euc '
        mount --make-rprivate /
        mount --bind "$0" "$0"
        cd "$0"
        mount -t proc proc proc
        mount --bind -o ro proc/sys proc/sys
        mount -t sysfs -o ro sysfs sys
        mount -t cgroup2 cgroup2 sys/fs/cgroup
        mount -t tmpfs -o mode=755 tmpfs dev
        cp -a /dev/{null,zero,full,random,urandom,tty} dev/
        mkdir dev/pts dev/shm
        mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
        ln -s pts/ptmx dev/ptmx
        touch dev/console
        mkdir -p host
        pivot_root . host
        umount -l /host
        exec env -i container=redlatch-test setpriv --bounding-set -sys_time,-sys_module,-sys_boot,-sys_rawio,-syslog \
            /usr/lib/systemd/systemd --unit=cases.service --log-target=journal
    ' "$root"
) </dev/null || true
cat "$root/result"
[ "$(tail -n 1 "$root/result")" = 'all cases passed' ]
