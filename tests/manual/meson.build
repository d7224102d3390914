# SPDX-License-Identifier: MIT
# The examples, and the recipes of the manual as they are printed.
loads_the_library = want_shared and get_option('b_sanitize') == 'none'
rows = {
  'quickstart': {'command': files('quickstart.sh'), 'args': ['tcp', 'tls'], 'script': true},
  'quickstart_failovers': {'suite': 'topology', 'command': files('quickstart.sh'), 'args': ['sentinel', 'cluster'], 'script': true},
  'hosts': {'suite': 'hosts', 'command': files('hosts/run.sh'), 'script': true, 'seconds': 900},
}
if build_tool
  rows += {'compose': {'suite': 'topology', 'command': files('compose.sh'), 'args': redlatch_tool}}
endif
if build_tool and loads_the_library
  args = [redlatch_tool, redlatch_shared_lib]
  cli_recipes = {'about': ['manual', 'commands'], 'command': files('cli_recipes.py')}
  rows += {
    'cli_recipes': cli_recipes + {'tags': ['redis6'], 'args': args, 'first': true},
    'cron_with_the_manuals_times': cli_recipes + {'suite': 'topology', 'args': args + '--real-times'},
    'pod_hooks': {'about': ['manual', 'maintenance'], 'command': files('pod_hooks.py'), 'args': redlatch_tool, 'first': true},
    'procedures': {'about': ['manual', 'data_loss'], 'command': files('procedures.py'), 'args': redlatch_tool, 'first': true},
  }
endif
if build_examples
  other_examples += [
    executable('app', '../../examples/vendored/app.c', dependencies: redlatch_dep),
    executable('outside', '../../examples/outside/outside.c', dependencies: redlatch_dep),
  ]
  if event_dep.found()
    other_examples += executable('outside_loop', '../../examples/outside/outside_loop.c', dependencies: on_libevent)
  endif
  all_examples = [examples, embedding_examples, services, transfer, guide_recipes, fencing_demo, other_examples]
  test_billing = executable('test_billing', '../../examples/testing/test_billing.c', dependencies: [redlatch_dep, cmocka_dep])
  rows += {
    'examples': {'command': files('examples.sh'), 'args': examples},
    'embedding': {'command': files('embedding.sh'), 'args': embedding_examples},
    'services': {'command': files('services.sh'), 'args': services},
    'example_errors': {'command': files('example_errors.sh'), 'args': all_examples},
    'example_first_runs': {'command': files('example_first_runs.sh'), 'args': all_examples},
    'transfer': {'about': ['manual', 'multi_locks'], 'command': files('transfer.sh'), 'args': transfer},
    'guide recipes': {'command': files('guide_recipes.sh'), 'args': [guide_recipes, test_billing]},
    'fencing': {'about': ['manual', 'fencing'], 'command': files('../../examples/fencing/run.sh'), 'args': fencing_demo},
  }
endif
if build_examples and build_tool
  rows += {'recipes': {'about': ['manual', 'fencing'], 'suite': 'recipes', 'command': files('recipes/run.py'), 'args': redlatch_tool}}
endif
if build_examples and loads_the_library
  rows += {
    'python example': {'command': files('python_example.sh'), 'args': redlatch_shared_lib},
    'documents': {
      'command': files('documents.sh'),
      'args': [' '.join(cc.cmd_array()), examples[0], examples[1]],
      'alone': true, # It makes the README's optimized build, and the tests beside it would leave that a tenth of the processors.
      'priority': 2,
    },
  }
endif
groups += {'suite': 'examples', 'about': 'manual', 'rows': rows}
