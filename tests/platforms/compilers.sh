#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Everything compiles without a warning, with gcc and clang, and without the optional libraries. What is installed serves programs
# outside the tree. Under RL_TEST_TIER=ci, the tests are compiled only with clang.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Programs that know the installed library by pkg-config alone.
outside_the_tree() (
    outside=build/outside prefix=$PWD/build/prefix
    export PKG_CONFIG_PATH=$prefix/lib/pkgconfig LD_LIBRARY_PATH=$prefix/lib
    rm -rf "$prefix" "$outside"
    meson install -C build/release --no-rebuild --quiet
    cp -r examples/outside "$outside"
    cd "$outside" || exit
    make CFLAGS='-Wall -Wextra -Werror'
    ./outside --version
    echo 'ok: a C program outside the tree'
    if readelf -d "$prefix/lib/libredlatch.so" | grep 'NEEDED.*libevent'; then
        echo 'libredlatch links libevent'
        exit 1
    fi
    echo 'ok: libredlatch knows no libevent'
    readelf -d "$prefix/lib/libredlatch.so" | grep -E 'R(UN)?PATH.*[$]ORIGIN'
    echo 'ok: libredlatch finds a hiredis in its own prefix'
    if ! readelf -d "$prefix/lib/libredlatch.so" | grep 'NEEDED.*hiredis'; then
        if pkg-config --print-requires --print-requires-private --cflags --libs redlatch | grep hiredis; then
            echo 'hiredis is inside, and yet redlatch.pc asks for one'
            exit 1
        fi
        echo 'ok: a program outside the tree needs no hiredis'
    fi

    read -ra cflags <<<"$(pkg-config --cflags redlatch)"
    if command -v g++ >/dev/null; then
        read -ra libs <<<"$(pkg-config --libs redlatch)"
        g++ -x c++ -std=c++11 -Wall -Wextra -Werror outside.c -x none -o outside-c++ "${cflags[@]}" "${libs[@]}"
        ./outside-c++ --version
        echo 'ok: a C++ program outside the tree'
    fi

    read -ra libs <<<"$(pkg-config --static --libs redlatch)"
    gcc outside.c -o outside-static "${cflags[@]}" "${libs[@]/#-lredlatch/-l:libredlatch.a}"
    LD_LIBRARY_PATH='' ./outside-static --version
    echo 'ok: a program outside the tree, with the static library'
)

# A program built against the one build of libredlatch starts on the other: with libevent and without.
either_library() {
    LD_LIBRARY_PATH=build/without-event/lib build/outside/outside --version
    gcc examples/outside/outside.c -o build/outside/outside-alone -Iinclude -Lbuild/without-event/lib -lredlatch
    LD_LIBRARY_PATH=build/prefix/lib build/outside/outside-alone --version
    if LD_LIBRARY_PATH=build/prefix/lib ldd build/outside/outside-alone | grep libevent; then
        echo 'libevent is loaded'
        return 1
    fi
    echo 'ok: with libevent or without: a program built with the one starts on the other'
}

# A parent project's warnings reach our sources. The one file has all of the library, and takes a second to check.
parents_warnings() {
    local warnings=(-Wall -Wextra -Wpedantic -Werror -Walloca -Wcast-qual -Wconversion -Wdate-time -Wdouble-promotion -Wfloat-equal
        -Wformat=2 -Wformat-signedness -Wimplicit-fallthrough -Winit-self -Wmissing-declarations -Wmissing-format-attribute
        -Wmissing-prototypes -Wnested-externs -Wold-style-definition -Wpointer-arith -Wredundant-decls -Wshadow
        -Wsign-conversion -Wstrict-prototypes -Wundef -Wvla -Wwrite-strings "${@:2}")

    "$1" -fsyntax-only "${warnings[@]}" -std=c23 -DRL_WITH_TLS=1 -DRL_WITH_EVENT=1 build/one-file/redlatch.c
    "$1" -fsyntax-only "${warnings[@]}" -std=c11 lite/redlatch_lite.c
    echo "ok: both editions pass the warnings that projects commonly add, with $1"
}

packaging/amalgamate.py build/one-file
parents_warnings gcc -Wcast-align=strict -Wduplicated-branches -Wduplicated-cond -Wjump-misses-init -Wlogical-op
tests/builds.sh compile release build.ninja # a new version renames the libraries
mapfile -t products < <(ninja -C build/release -t query all | awk 'NR > 2 && !/outputs:/ && $1 !~ /^(tests\/|bench\/|meson-)/ { print $1 }')
tests/builds.sh compile release "${products[@]}"
outside_the_tree
if command -v clang-22 >/dev/null; then
    parents_warnings clang-22 -Wassign-enum -Wcast-align -Wextra-semi -Wloop-analysis -Wnewline-eof -Wshorten-64-to-32 -Wunreachable-code
    tests/builds.sh compile clang
    echo 'ok: clang'
else
    echo 'skipped: clang-22 is not installed'
fi
tests/builds.sh compile without-event
echo 'ok: without libevent and OpenSSL'
if [ "${RL_TEST_TIER:-}" != ci ]; then
    tests/builds.sh compile release
    echo 'ok: release'
fi
either_library
