# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'detector.c',
  'edge.c',
  'graph.c',
)
