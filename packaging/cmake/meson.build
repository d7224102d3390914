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

# A static library has to be linked with the dependencies that it was compiled for. Those in our own directory move with it.
own_libdir = get_option('prefix') / get_option('libdir')
link_directories = []
foreach needed : want_shared ? [] : [hiredis_dep, tls_dep, event_dep]
  if needed.found()
    pc_directory = needed.get_variable(pkgconfig: 'pcfiledir', default_value: own_libdir / 'pkgconfig')
    directory = needed.get_variable(pkgconfig: 'libdir', default_value: fs.parent(pc_directory))
    link_directories += directory == own_libdir ? '${_redlatch_libdir}' : directory
  endif
endforeach
cmake_values += {'INCLUDEDIR': includedir, 'LINK_DIRECTORIES': ';'.join(link_directories)}
foreach name : ['redlatch-config', 'redlatch-config-version']
  configure_file(
    input: name + '.cmake.in',
    output: name + '.cmake',
    configuration: cmake_values,
    install_dir: get_option('libdir') / 'cmake' / 'redlatch',
  )
endforeach
