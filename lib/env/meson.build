# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'address_map.c',
  'counters.c',
  'env.c',
  'hash_table.c',
  'host.c',
  'log.c',
  'options.c',
  'text.c',
  'url.c',
  'url_query.c',
)
