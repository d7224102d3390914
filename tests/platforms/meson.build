# SPDX-License-Identifier: MIT
# Other compilers, build systems and operating systems, and the ways to install the library.
rows = {
  'unprivileged': {'suite': 'tree', 'command': files('unprivileged.sh'), 'script': false, 'seconds': 300},
  'compilers': {'suite': 'compilers', 'command': files('compilers.sh'), 'seconds': 1600},
  'one_file': {'suite': 'one_file', 'command': files('amalgamation/run.sh'), 'seconds': 900},
  'package': {'suite': 'package', 'command': files('package.sh'), 'seconds': 2000},
  'parents': {'suite': 'package', 'command': files('parents.sh'), 'seconds': 300},
  'cross': {'suite': 'cross', 'command': files('cross.sh'), 'args': 'build/cross', 'seconds': 2400},
  'toolchain': {'suite': 'toolchain', 'command': files('toolchain.sh'), 'seconds': 1500},
  'debian13': {'suite': 'debian13', 'command': files('debian13.sh'), 'seconds': 2400},
}
if build_tool
  systemd = {'command': files('systemd.sh'), 'args': meson.project_build_root(), 'needs': redlatch_tool}
  rows += {'systemd': systemd + {'about': 'maintenance', 'suite': 'systemd', 'seconds': 1800}}
endif
groups += {'about': 'building', 'script': true, 'rows': rows}
if as_a_whole != []
  toolchain = '-'.join([cc.get_id(), cc.version(), host_machine.cpu_family()])
  code_size = {'command': files('code_size.sh'), 'args': [redlatch_shared_lib, toolchain]}
  groups += {'about': 'building', 'suite': 'counts', 'rows': {'code_size': code_size}}
endif
if want_shared
  subdir('foreign')
  subdir('amalgamation')
endif
