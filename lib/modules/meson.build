# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'lock_types.c',
  'owner_calls.c',
  'topologies.c',
)
