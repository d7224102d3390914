# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'async.c',
  'blocking.c',
  'break.c',
  'client.c',
  'client_config.c',
  'credentials.c',
  'descriptor.c',
  'fenced_write.c',
  'held.c',
  'last_error.c',
  'loss_cause.c',
  'lost.c',
  'report.c',
  'report_grace.c',
  'report_text.c',
  'status.c',
)
