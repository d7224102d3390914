# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'cluster.c',
  'discovery.c',
  'placeholder.c',
  'sentinel.c',
  'servers.c',
  'sources.c',
  'standalone.c',
  'voter.c',
)
