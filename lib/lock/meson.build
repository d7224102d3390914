# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'lock.c',
  'mode.c',
  'mutex.c',
  'note.c',
)
