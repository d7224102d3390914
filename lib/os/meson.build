# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'connector.c',
  'poll_set.c',
  'port.c',
  'sock.c',
  'sock_scope.c',
  'streams.c',
)
