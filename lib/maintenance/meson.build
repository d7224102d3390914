# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'group.c',
  'handover.c',
  'marker.c',
  'replication.c',
  'restart.c',
  'server.c',
  'state_file.c',
)
