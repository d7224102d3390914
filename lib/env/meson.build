# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'address_map.c',
  'counters.c',
  'env.c',
  'hash_table.c',
  'host.c',
  'log.c',
  'option_table.c',
  'options.c',
  'text.c',
  'url.c',
  'url_query.c',
)
