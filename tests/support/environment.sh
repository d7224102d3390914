# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# environment.sh - sourced by scripts that start private servers. check.c and environment.py do the same for C and Python.

# These name the caller's own servers, or log in to them.
unset "${!REDLATCH_@}" "${!REDISCLI_@}" "${!VALKEYCLI_@}" "${!CONSUL_@}" REDIS_PASSWORD
# Tests read the messages of other programs, and Redis 8 does not start with a locale that is not installed.
unset LANGUAGE
export LC_ALL=C.UTF-8
