# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'acquire_op.c',
  'backlog.c',
  'check_op.c',
  'crowd.c',
  'debts.c',
  'engine.c',
  'keep.c',
  'question.c',
  'queue.c',
  'renewal_failure.c',
  'result.c',
  'round.c',
  'run.c',
  'step.c',
  'ticket.c',
  'votes.c',
)
