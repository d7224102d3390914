# SPDX-License-Identifier: MIT
# redlatch.hpp, with exceptions and without. The public header is all that these know of the library.
if not add_languages('cpp', required: false, native: false)
  test('cpp', find_program('sh'), args: ['-c', 'echo "SKIP: there is no C++ compiler"; exit 77'], suite: 'cpp')
  subdir_done()
endif

cpp_variants = {'': ['cpp_std=c++17'], '_no_exceptions': ['cpp_std=c++17', 'cpp_eh=none', 'cpp_rtti=false']}
foreach program : ['cpp', 'mutex']
  foreach variant, options : cpp_variants
    test(
      program + variant,
      executable(
        'test_' + program + variant,
        'test_' + program + '.cpp',
        cpp_args: ['-Wshadow', '-Wconversion', '-Wno-sign-conversion'],
        dependencies: [redlatch_dep, test_support_dep, threads_dep],
        override_options: options + ['optimization=0'],
      ),
      suite: 'cpp',
      timeout: 600,
    )
  endforeach
endforeach
test('cpp warnings', files('warnings.sh'), suite: 'examples', timeout: 600)

if build_examples
  scoped = executable(
    'scoped',
    '../../../examples/scoped.cpp',
    dependencies: [redlatch_dep, threads_dep],
    override_options: 'cpp_std=c++17',
  )
  other_examples += scoped
  test('cpp example', files('example.sh'), args: scoped, suite: 'examples', timeout: 600)
endif
