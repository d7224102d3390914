# SPDX-License-Identifier: MIT
# Real Sentinels and clusters. Linked like the sweep of memory, since it counts allocations and makes them fail, too.
groups += {
  'suite': 'topology',
  'about': 'discovery',
  'folder': 'integration/topology',
  'program': 'servers',
  'main': 'main.c',
  'sources': files(
    '../sweeps/heap.c',
    'access.c',
    'addresses.c',
    'common.c',
    'defaults.c',
    'failovers.c',
    'features.c',
    'fixture.c',
    'large.c',
    'polls.c',
    'resharding.c',
    'resolver.c',
    'resources.c',
    'sentinels.c',
    'sharing.c',
  ),
  'links': all_static,
  'link_args': wrap_allocations,
  'needs': test_clock,
  # Linux gives each test's session one share of the processors, however many servers it has. More jobs overload that share.
  'rows': {
    'sentinel_and_cluster': {'suite': 'real', 'tags': ['no_valgrind', 'slow'], 'args': ['--quick', '--jobs=4'], 'first': true},
    'sentinel': {'suite': 'quick', 'args': ['--quick', '--jobs=4', 'sentinel_*'], 'first': true},
    'every_case': {'args': '--jobs=12', 'seconds': 1200},
  },
}
