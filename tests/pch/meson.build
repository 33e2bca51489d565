# Programs that use GoogleTest read this precompiled header in place of the one in core/pch, which explains the steps.
test_pch_dep = declare_dependency()
if cpp.get_id() == 'gcc'
  test_pch_probe = static_library('pch-probe', 'probe.cc',
    include_directories: root_inc, dependencies: [threads_dep, fmt_dep, dependency('gtest')], override_options: ['unity=off'])
  test_pch_files = custom_target('common.h.gch', input: ['probe.cc', 'common.h', test_pch_probe],
    output: ['common.h.gch', 'common.h.gch.sum'], depfile: 'common.h.gch.d',
    command: [precompile, '@INPUT0@', '@INPUT1@', '@OUTPUT0@', '@DEPFILE@'])
  test_pch_age = custom_target('age.h', input: test_pch_files, output: 'age.h', command: ['touch', '@OUTPUT@'])
  # The compiler runs in the build directory, and searches -iquote before -I.
  test_pch_dep = declare_dependency(sources: [test_pch_files, test_pch_age], compile_args: '-iquotetests/pch')
endif
