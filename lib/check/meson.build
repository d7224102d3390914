# SPDX-License-Identifier: MIT
redlatch_sources += files(
  'checkup.c',
  'copies.c',
  'find.c',
  'finding.c',
  'report_findings.c',
)
