# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'admin.c',
  'cause.c',
  'census.c',
  'cluster.c',
  'discovery.c',
  'placeholder.c',
  'search.c',
  'sentinel.c',
  'sentinel_queries.c',
  'servers.c',
  'session.c',
  'sources.c',
  'standalone.c',
  'voter.c',
)
