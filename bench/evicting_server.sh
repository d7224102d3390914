#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# For RL_TEST_SERVER: a redis-server that may evict, but has enough memory not to.
exec redis-server "$@" --maxmemory 1gb --maxmemory-policy volatile-lru
