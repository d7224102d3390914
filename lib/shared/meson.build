# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'holders.c',
  'shared.c',
)
