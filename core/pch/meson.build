# The headers that nearly all sources include are read in precompiled form, from the build directory.
pch_args = []
pch_files = []
if cpp.get_id() == 'gcc' or is_development
  precompile = find_program('compile.py')
  # Ninja rebuilds this library whenever the flags change, and the header depends on it.
  pch_probe = static_library('pch-probe', 'probe.cc',
    include_directories: root_inc, dependencies: [threads_dep, fmt_dep], override_options: ['unity=off'])
  pch_header = is_development ? '../../tools/development_pch.h' : 'common.h'
  pch_files = custom_target('common.h.gch', input: ['probe.cc', pch_header, pch_probe],
    output: ['common.h.gch', 'common.h.gch.sum'], depfile: 'common.h.gch.d',
    command: [precompile, '@INPUT0@', '@INPUT1@', '@OUTPUT0@', '@DEPFILE@',
      is_development ? '-fpch-instantiate-templates' : []])
  # GCC's dependency files omit precompiled headers, so Ninja would not rebuild an object after a change to one of them.
  # They do list the empty age.h, which is touched whenever the precompiled header is rebuilt.
  pch_files = [pch_files, custom_target('age.h', input: pch_files, output: 'age.h', command: ['touch', '@OUTPUT@'])]
  # These are found through the include path, so that the tests can put tests/pch ahead of this directory.
  pch_args = ['-fpch-preprocess', '-include', 'common.h', '-include', 'age.h']
  if is_development
    # clang would reject the header for targets with another level of optimization. Ninja keeps it up to date.
    pch_args = ['-include-pch', 'core/pch/common.h.gch', '-Xclang=-fno-validate-pch', '-include', 'age.h']
  endif
endif
# Executables need this flag to use the header, which is compiled for libraries.
pic_args = ['-fPIC']
pch_dep = declare_dependency(sources: pch_files, compile_args: pch_args, include_directories: '.')
