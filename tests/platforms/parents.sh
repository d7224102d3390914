#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# As a subproject, redlatch neither suffers from its parent's settings nor changes them. This only configures; outside.sh builds.
set -euo pipefail
root=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

fail() {
    echo "$*"
    exit 1
}

quietly() {
    "$@" >log 2>&1 || fail "$(cat log)"
}

# last_flag FILE PATTERN: of the flags with which meson compiles that file, the last one that matches.
last_flag() {
    grep "\"command\".*/$1\"" meson-build/compile_commands.json | grep -oE -- " $2" | tail -n 1 | tr -d ' '
}

# meson_with OPTION...
meson_with() {
    rm -rf meson-build
    quietly meson setup meson-build meson "$@"
}

keeps_assertions() {
    [ "$(last_flag quorum.c '-[DU]NDEBUG')" != -DNDEBUG ]
}

mkdir -p meson/subprojects
ln -s "$root" meson/subprojects/redlatch
echo 'int main(void) { return 0; }' >meson/app.c
cat >meson/meson.build <<'END'
project('parent', 'c', default_options: 'buildtype=release')
executable('app', 'app.c', dependencies: subproject('redlatch').get_variable('redlatch_dep'))
END
CFLAGS=-std=gnu17 meson_with -Dredlatch:tool=enabled
standards="$(last_flag quorum.c '-std=\w+') $(last_flag main.c '-std=\w+') $(last_flag app.c '-std=\w+')"
[ "$standards" = '-std=c23 -std=c23 -std=gnu17' ] || fail "the library, the tool and the parent have $standards"
echo "ok: the library, the tool and a meson parent each have their own standard"

! keeps_assertions || fail 'a release build has assertions'
[ -z "$(last_flag app.c -DNDEBUG)" ] || fail 'the parent has our NDEBUG'
CFLAGS=-UNDEBUG meson_with -Db_ndebug=false
keeps_assertions || fail "the parent's wish for assertions is ignored"
meson_with --buildtype=debug
keeps_assertions || fail 'a debug build has no assertions'
echo "ok: a release build has no assertions, unless its parent asks for them"

old_python=/usr/bin/python3
if ! command -v cmake >/dev/null || ! "$old_python" -c 'import sys; sys.exit(sys.version_info >= (3, 15))'; then
    echo 'skipped: cmake or a Python before 3.15 is not installed'
    exit
fi
"$old_python" -m venv --without-pip venv
mkdir cmake
cat >cmake/CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(parent C)
if(SEARCHES_FIRST)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
endif()
add_subdirectory("$root" redlatch)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
message(STATUS "the parent has \${Python3_EXECUTABLE}")
END
for first in ON OFF; do
    VIRTUAL_ENV=$work/venv PATH=$work/venv/bin:$PATH quietly cmake -S cmake -B "cmake-$first" -G Ninja -DSEARCHES_FIRST=$first
    grep -q "the parent has $work/venv/" log || fail "$(cat log)"
    ! grep "$work/venv/.*embed\.py" "cmake-$first/build.ninja" || fail "the parent's Python embeds the scripts"
    quietly ninja -C "cmake-$first" redlatch/script_table.c
done
echo 'ok: a CMake parent keeps its older Python, whether it searches before or after us'
