# SPDX-License-Identifier: MIT
install_man('man/redlatch.7')
if build_tool
  install_man('man/redlatch.1')
endif

# The output is a directory, so that no list of functions has to be kept here.
custom_target(
  'man3',
  input: redlatch_headers,
  output: 'man3',
  depend_files: ['api.md', 'man/examples.md'],
  command: [find_program('man/generate.py'), meson.project_version(), '@OUTPUT@', '@INPUT@'],
  install: true,
  install_dir: get_option('mandir'),
  install_tag: 'man',
)

# The man pages cite the manual. It keeps the layout of the source tree, so that the links between its pages work.
doc_dir = get_option('datadir') / 'doc' / 'redlatch'
install_data('../README.md', '../CHANGELOG.md', install_dir: doc_dir, install_tag: 'doc')
install_data(
  'api.md',
  'architecture.md',
  'cli.md',
  'configuration.md',
  'election.md',
  'embedding.md',
  'fencing.md',
  'guarantees.md',
  'guide.md',
  'how-it-works.md',
  'migration.md',
  'observability.md',
  'operations.md',
  'packaging.md',
  'performance.md',
  'protocol.md',
  'servers.md',
  'late-write.svg',
  'majority.svg',
  'peers.svg',
  'restart.svg',
  install_dir: doc_dir / 'docs',
  install_tag: 'doc',
)
