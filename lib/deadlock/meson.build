# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'detector.c',
  'edge.c',
  'graph.c',
  'nested.c',
  'owners.c',
  'waits.c',
)
