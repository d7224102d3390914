# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'config.c',
  'set.c',
)
