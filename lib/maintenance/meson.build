# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'entry.c',
  'group.c',
  'handover.c',
  'marker.c',
  'replication.c',
  'restart.c',
  'server.c',
  'state_file.c',
)
