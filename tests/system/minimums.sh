#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Builds with the oldest meson, Python and CMake of docs/embedding.md, and against glibc 2.28. Nothing that it builds is run.
#
# usage: tests/system/minimums.sh DIRECTORY
#
# meson comes from pip, and the rest from conda-forge. hiredis and cmocka are this system's; libevent and OpenSSL are left out.
set -euo pipefail
mkdir -p "$1"
work=$(realpath "$1")
cd "$(dirname "$0")/../.."
# shellcheck source=tests/packages.sh
. tests/packages.sh

tools=$work/tools
sysroot=$tools/x86_64-conda-linux-gnu/sysroot
[ "$(uname -m)" = x86_64 ] || { echo 'SKIP: the old glibc is for x86-64' && exit 77; }
if [ ! -x "$tools/bin/meson" ]; then
    conda_install "$tools" python=3.7 pip cmake=3.16 sysroot_linux-64=2.28
    "$tools/bin/python3" -m pip install -q "meson==$(packages_oldest_meson)"
fi
rm -rf "${work:?}"/{bin,include,lib,meson,cmake}
mkdir "$work"/{bin,include,lib}

# borrow NAME HEADER: copies a library out of the system's directories, which also hold the newer glibc.
borrow() {
    local header
    header=$(echo "#include <$2>" | gcc -M -x c - | grep -o "[^ ]*/$2")
    cp -r "${header%/hiredis.h}" "$work/include"
    cp -L "$(gcc -print-file-name="lib$1.so")" "$work/lib"
    printf 'Name: %s\nDescription: -\nVersion: %s\nLibs: -L%s -l%s\nCflags: -I%s -I%s\n' "$1" "$(pkg-config --modversion "$1")" \
        "$work/lib" "$1" "$work/include/hiredis" "$work/include" >"$work/lib/$1.pc"
}
borrow hiredis hiredis/hiredis.h
borrow cmocka cmocka.h

# Those two libraries need symbols of the newer glibc, hence the last flag.
cat >"$work/bin/old-cc" <<END
#!/bin/sh
exec gcc --sysroot='$sysroot' -B'$sysroot/usr/lib64' -L'$sysroot/usr/lib64' -L'$sysroot/lib64' "\$@" -Wl,--allow-shlib-undefined
END
chmod +x "$work/bin/old-cc"
ln -s "$tools"/bin/{python3,meson,cmake} "$work/bin"
export PATH=$work/bin:$PATH CC=old-cc PKG_CONFIG_PATH='' PKG_CONFIG_LIBDIR=$work/lib PYTHONDONTWRITEBYTECODE=1
glibc=$(printf '#include <features.h>\n__GLIBC__ __GLIBC_MINOR__\n' | old-cc -E -P - | tail -n 1 | tr ' ' .)
[ "$glibc" = 2.28 ] || { echo "the compiler has glibc $glibc" && exit 1; }

meson setup "$work/meson" -Doptimization=0 -Ddebug=false -Dwerror=true -Dtests=enabled -Dbench=true -Dtls=disabled -Devent=disabled \
    -Dhiredis_private=disabled
ninja -C "$work/meson"
echo "ok: meson $(meson --version), $(python3 --version), glibc $glibc"
cmake -S . -B "$work/cmake" -GNinja -DREDLATCH_TLS=OFF -DBUILD_SHARED_LIBS=ON -DPython3_EXECUTABLE="$work/bin/python3"
ninja -C "$work/cmake"
echo "ok: $(cmake --version | head -n 1)"
