# SPDX-License-Identifier: MIT
# The command line tool: a user of the public API like any other, but for the private entry in maintenance.h.
redlatch_tool = executable(
  'redlatch',
  'cancel.c',
  'cause.c',
  'cgroup.c',
  'child.c',
  'doctor.c',
  'enclosing.c',
  'escape.c',
  'find.c',
  'holders.c',
  'json.c',
  'keeper.c',
  'lease.c',
  'main.c',
  'maintenance.c',
  'observe.c',
  'options.c',
  'restart.c',
  'rotation.c',
  'run.c',
  'say.c',
  'servers.c',
  'status.c',
  'table.c',
  'take.c',
  'term.c',
  'token.c',
  'tree.c',
  'trust.c',
  c_args: private_headers,
  dependencies: [redlatch_dep, threads_dep],
  install: true,
)

install_data('completions/redlatch.bash', rename: 'redlatch', install_dir: get_option('datadir') / 'bash-completion/completions')
install_data('completions/redlatch.fish', install_dir: get_option('datadir') / 'fish/vendor_completions.d')
install_data('completions/_redlatch', install_dir: get_option('datadir') / 'zsh/site-functions')
install_data('../../packaging/redis-grace-period.conf', install_dir: get_option('datadir') / 'redlatch')
