# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'json.c',
  'metrics.c',
  'snapshot.c',
  'stats.c',
)
