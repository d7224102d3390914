# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'modules.c',
)
