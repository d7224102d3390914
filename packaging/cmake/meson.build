# SPDX-License-Identifier: MIT
# The package for CMake's find_package. It finds the libraries and headers from where it is, so an installed tree may be moved.
cmake_values = {
  'VERSION': version,
  'POINTER': cc.sizeof('void *').to_string(),
  'STATIC': want_shared ? 'FALSE' : 'TRUE',
  'TLS': tls_dep.found() ? ' ssl crypto' : '',
  'EVENT': event_dep.found() ? 'TRUE' : 'FALSE',
}
includedir = get_option('prefix') / get_option('includedir')
if not get_option('libdir').startswith('/') and not get_option('includedir').startswith('/')
  includedir = '${_redlatch_libdir}'
  foreach part : get_option('libdir').split('/')
    includedir = includedir / '..'
  endforeach
  includedir = includedir / get_option('includedir')
endif
cmake_values += {'INCLUDEDIR': includedir}
foreach name : ['redlatch-config', 'redlatch-config-version']
  configure_file(
    input: name + '.cmake.in',
    output: name + '.cmake',
    configuration: cmake_values,
    install_dir: get_option('libdir') / 'cmake' / 'redlatch',
  )
endforeach
