#!/bin/sh
# SPDX-License-Identifier: MIT
# Limits the code and read-only data of the optimized shared library. An RLI_HOT function contains all that it calls, so one missing
# RLI_COLD (lib/os/hot.h) can add a fifth. `nm --size-sort LIBRARY` shows which functions have grown.
#
# usage: code_size.sh LIBRARY TOOLCHAIN
set -eu
limit_kb=1290
bytes=$(size "$1" | awk 'NR == 2 { print $1 }')

case $2 in
gcc-16.*-x86_64) ;;
*) echo "SKIP: the limit of $limit_kb KB is for gcc 16 on x86-64" && exit 77 ;;
esac
if [ "$bytes" -gt $((limit_kb * 1000)) ]; then
    echo "FAILED: the library has $bytes bytes of text, more than $limit_kb KB. Is an RLI_COLD missing?"
    exit 1
fi
echo "ok: the library has $bytes bytes of text"
