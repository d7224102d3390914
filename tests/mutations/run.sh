#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Tries every mutation, or under RL_TEST_TIER=ci those in functions that differ from CI_BASE. Many of their tests wait for real servers.
set -euo pipefail
cd "$(dirname "$0")/../.."

[ "${RL_TEST_TIER:-}" != ci ] || exec tests/mutations/run.py --jobs 6 --since "$CI_BASE"
exec tests/mutations/run.py --jobs 8 --resume
