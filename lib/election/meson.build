# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'elect.c',
  'election_options.c',
  'lead.c',
  'leader_query.c',
  'office.c',
  'term.c',
  'view.c',
)
