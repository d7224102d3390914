# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'admin.c',
  'cause.c',
  'cluster.c',
  'discovery.c',
  'placeholder.c',
  'sentinel.c',
  'servers.c',
  'session.c',
  'sources.c',
  'standalone.c',
  'voter.c',
)
