#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# install.sh - installs what the comparison runs against, from the ordinary registries, and builds the workers.
#
# usage: bench/peers/install.sh [PART...]
#   PART   c node python go java rust systems consul redis-plus-plus; default: all
#   redis-plus-plus is in no registry: it is used if pkg-config finds it, and skipped otherwise
#
# Everything but Debian's packages goes to build/peers. What cannot be had is skipped with a reason, which build/peers/skipped-PART keeps
# for run.py. Exit: 0 also then; 1 if redlatch itself cannot be built.
set -uo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C.UTF-8
# shellcheck source=tests/packages.sh
. tests/packages.sh
here=$PWD/bench/peers
out=$PWD/build/peers
mkdir -p "$out"

npm_packages=(ioredis@6.2.0 redis-semaphore@6.0.0)
pip_packages=(redis==8.2.1 python-redis-lock==4.0.1)

# part NAME COMMAND...: runs it in a process of its own with its output in a log; the last line of a failure is the reason.
part() {
    local name=$1
    shift
    rm -f "$out/skipped-$name"
    (set -e; "$@") >"$out/install-$name.log" 2>&1 </dev/null &
    if wait $!; then # in the background, or `set -e` would not hold in it
        echo "installed: $name"
    else
        tail -n 1 "$out/install-$name.log" >"$out/skipped-$name"
        echo "skipped: $name: $(cat "$out/skipped-$name")"
    fi
}

need() {
    local name
    for name in "$@"; do
        command -v "$name" >/dev/null || { echo "$name is not installed"; return 1; }
    done
}

# As options of meson; `meson setup` of a directory that is there already reconfigures it.
build_c() {
    local again=()
    [ ! -e "$out/c/build.ninja" ] || again=(--reconfigure)
    meson setup "$out/c" "${again[@]}" --buildtype=release -Dbench=true -Dexamples=disabled -Dtests=disabled
    meson compile -C "$out/c"
}

build_node() {
    need node npm
    node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' || { echo 'Node.js 26 is needed'; return 1; }
    mkdir -p "$out/npm"
    npm install --prefix "$out/npm" --no-audit --no-fund --no-package-lock --ignore-scripts "${npm_packages[@]}"
}

build_python() {
    need python3
    python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))' || { echo 'Python 3.15 is needed'; return 1; }
    rm -rf "$out/pip"
    python3 -m pip install --no-input --disable-pip-version-check --target "$out/pip" "${pip_packages[@]}"
}

build_go() {
    need go
    local name
    cd "$here/go"
    for name in redsync etcd consul; do
        go build -o "$out/go/$name" worker.go "$name.go"
    done
    go build -o "$out/go/etcd_election" ../elections/candidate.go ../elections/etcd.go
}

build_java() {
    need java javac mvn
    mvn -q -B -f "$here/java/pom.xml" dependency:copy-dependencies -DoutputDirectory="$out/java"
    javac --release 25 -d "$out/java" -cp "$out/java/*" "$here"/java/*.java
}

# In a copy, since cargo writes its lock file beside the manifest.
build_rust() {
    need cargo
    mkdir -p "$out/rust"
    cp "$here"/rust/* "$out/rust/"
    cd "$out/rust"
    cargo build --release --target-dir target
}

# Only our worker is built, against a redis-plus-plus that is already installed.
build_redispp_worker() {
    local flags
    pkg-config --exists redis++ || { echo 'it is not installed: pkg-config finds no redis++ (set PKG_CONFIG_PATH)'; return 1; }
    need g++
    read -ra flags <<<"$(pkg-config --static --cflags --libs redis++ hiredis)"
    mkdir -p "$out/redispp"
    pkg-config --modversion redis++ >"$out/redispp/version"
    gcc -O2 -D_GNU_SOURCE -c -o "$out/redispp/worker.o" "$here/worker.c"
    g++ -O2 -std=c++23 -o "$out/redispp/worker" "$here/redispp.cpp" "$out/redispp/worker.o" "${flags[@]}" -pthread \
        -Wl,-rpath,"$(pkg-config --variable=libdir redis++)"
}

# Each system by itself: one that cannot be had must not keep the others away. They are run by run.py; nothing is started here.
install_systems() {
    packages_want postgresql etcd-server zookeeper libpq-dev libzookeeper-mt-dev
}

# Debian 12 has no Consul server.
install_consul() {
    ! command -v consul || return 0
    need micromamba
    micromamba create -y -q -p "$out/consul" -c conda-forge consul=1.7.3
}

wanted=("$@")
[ $# -gt 0 ] || wanted=(systems consul c node python go java rust redis-plus-plus)
packages_need gcc libc6-dev pkg-config meson ninja-build libhiredis-dev libevent-dev libcmocka-dev redis-server
for name in "${wanted[@]}"; do
    case $name in
    systems) part systems install_systems ;;
    consul) part consul install_consul ;;
    c) part c build_c ;;
    node) part node build_node ;;
    python) part python build_python ;;
    go) part go build_go ;;
    java) part java build_java ;;
    rust) part rust build_rust ;;
    redis-plus-plus) part redis-plus-plus build_redispp_worker ;;
    *) sed -n '3,/^$/s/^# \{0,1\}//p' "$0" && exit 2 ;;
    esac
done
[ -x "$out/c/bench/peers/peer_redlatch" ]
