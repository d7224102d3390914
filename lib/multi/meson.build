# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'multi.c',
)
