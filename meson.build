project('ashlar', 'cpp',
  version: '0.6.0',
  license: 'MIT',
  meson_version: '>=0.63.0',
  default_options: [
    'cpp_std=none', 'buildtype=release', 'b_ndebug=false', 'warning_level=2',
    'prefix=/usr/local', 'localstatedir=/var', 'sysconfdir=/etc',
  ])

cpp = meson.get_compiler('cpp')
compiler_version_min = {'gcc': '16', 'clang': '22'}.get(cpp.get_id(), '')
library_release = cpp.get_define('_GLIBCXX_RELEASE', prefix: '#include <cstddef>')
if compiler_version_min == '' or cpp.version().version_compare('<' + compiler_version_min) or library_release.version_compare('<16')
  error('Ashlar needs GCC 16, or clang 22 with the C++ library of GCC 16, but the compiler is', cpp.get_id(), cpp.version() + '.',
    'Install GCC 16 as docs/guide/installing.md describes, and set up a new build directory.')
endif

project_args = [
  '-std=c++23', '-D_FILE_OFFSET_BITS=64', '-D_GNU_SOURCE',
  '-Wconversion', '-Wno-sign-conversion', '-Wshadow', '-Woverloaded-virtual', '-Wno-missing-field-initializers', '-fno-plt',
]
if cpp.get_id() == 'gcc'
  # Sources that are compiled together may use types of their own in types of their own.
  project_args += '-Wno-subobject-linkage'
  # These are GCC's defaults from -O2 on. Without them, it rejects the precompiled header for code at -O1.
  project_args += cpp.get_supported_arguments('-munroll-only-small-loops', '-mvzeroupper')
  # The compiler collects its garbage less often. This saves time, and does not change the object files.
  project_args += '--param=ggc-min-heapsize=2097152'
  if get_option('optimization') == '1'
    # The quick build omits the passes that take longest on this code, which saves a fifth of the time.
    project_args += ['-fno-tree-pta', '-fno-tree-dse', '-fno-dse', '-fno-ipa-modref', '-fno-tree-dominator-opts']
  endif
endif
# The development build (tools/build --develop) optimizes only the targets that use `simulated`, below.
is_development = cpp.get_id() == 'clang' and get_option('optimization') == '0'
if is_development
  # Inline only functions that are smaller than a call, and generate code quickly. This saves a third of the time at -O1.
  project_args += ['-mllvm=-inline-threshold=0', '-mllvm=-inlinehint-threshold=0', '-mllvm=-fast-isel', '-fno-unroll-loops']
  # Otherwise the optimized libraries would call a program's unoptimized copies of inline functions.
  add_project_link_arguments('-Wl,-Bsymbolic-functions', language: 'cpp')
endif
add_project_arguments(project_args, language: 'cpp')
if get_option('b_sanitize') == 'none'
  # Fibers have small stacks. Frames are larger without optimization, and with the red zones of the sanitizers.
  add_project_arguments(is_development ? [] : '-Wframe-larger-than=8192', language: 'cpp')
  # The standard library's bounds checks would slow the data path. Newer versions of Meson turn them on, and so does
  # the library itself without optimization. The builds with sanitizers keep them.
  add_project_arguments('-U_GLIBCXX_ASSERTIONS', is_development ? '-D_GLIBCXX_NO_ASSERTIONS' : [], language: 'cpp')
endif
# Nothing replaces the functions of our libraries, so calls within one need not be indirect.
if get_option('optimization') in ['2', '3']
  add_project_arguments('-fno-semantic-interposition', language: 'cpp')
  add_project_link_arguments('-Wl,-Bsymbolic-functions', language: 'cpp')
endif
# LD_LIBRARY_PATH must come before the prefix, or an image would run with the libraries of an installed Ashlar.
# Not every toolchain has this option as its default.
add_project_link_arguments('-Wl,--enable-new-dtags', language: ['c', 'cpp'])
# A release is hardened. A build with tests keeps the flags that its compiler cache knows, unless it is that of the
# packages, whose objects the release check links into the simulators.
if get_option('optimization') in ['2', '3'] and (not get_option('tests') or get_option('prefix') == '/usr')
  hardening = ['-fstack-protector-strong', '-fstack-clash-protection']
  # A distribution's flags or its compiler may have chosen a level.
  if not ' '.join(get_option('cpp_args')).contains('_FORTIFY_SOURCE') and cpp.get_define('_FORTIFY_SOURCE', args: '-O2') == ''
    hardening += '-D_FORTIFY_SOURCE=2'
  endif
  add_project_arguments(hardening, language: 'cpp')
  add_project_link_arguments('-Wl,-z,relro,-z,now', language: 'cpp')
endif

if get_option('fuzz')
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'cpp')
  add_project_link_arguments('-fsanitize=fuzzer-no-link', language: 'cpp')
endif

minimal = get_option('minimal')
assert(not (minimal and get_option('tests')), 'The tests need the whole product: set -Dminimal=false or -Dtests=false')

root_inc = include_directories('.')
xlator_dir = get_option('libdir') / 'ashlar' / 'xlator'
doc_dir = get_option('datadir') / 'doc' / 'ashlar'

# The generators read TOML. RHEL 9 has Python 3.9 as python3, and offers 3.11 under its own name.
python = find_program('python3', version: '>=3.11', required: false)
if not python.found()
  python = find_program('python3.11')
endif

threads_dep = dependency('threads')
fmt_dep = dependency('fmt')
isal_dep = dependency('libisal')
libevent_dep = dependency('libevent_core')
libevent_pthreads_dep = dependency('libevent_pthreads')
boost_context_dep = dependency('boost', modules: ['context'])

# Most of the compile time of a source goes into templates that its neighbours instantiate too, so the sources of a target
# are compiled in groups. Larger groups would save a little more, but need more memory and leave processors idle.
# Meson 1.0 miscounts in extract_all_objects() if the number of sources is a multiple of unity_size: give the tests of a
# large module a static library instead.
# clang needs about 1 GB for a group of the development build.
group_size = is_development ? 72 : 24
jumbo = get_option('jumbo') ? ['unity=on', f'unity_size=@group_size@'] : []
# For code that is not on the data path: -O1 compiles in two thirds of the time. Do not use it for code that is linked into
# the glusterfs program or libgfapi, because the linker could choose its copies of inline functions for the data path too.
# The quick build (tools/build --quick) has -O1 on the data path, and -Og here.
is_optimized = get_option('optimization') in ['1', '3']
off_data_path = jumbo + {'3': ['optimization=1'], '1': ['optimization=g']}.get(get_option('optimization'), [])
# For the code in which the simulators spend their time.
simulated = jumbo + (is_development ? ['optimization=1'] : [])
# That code gains most from inlining and from variables in registers. The other passes take half of the time of the back
# end. With a sanitizer they are worth it, because they leave fewer accesses to check.
simulated_args = []
if is_development and get_option('b_sanitize') == 'none'
  simulated_args += ['-mllvm=-optimize-regalloc=0', '-mllvm=-opt-disable=' + ','.join([
    'instcombine', 'ipsccp', 'called-value-propagation', 'sccp', 'bdce', 'adce', 'reassociate', 'memcpyopt', 'deadargelim',
    'loop-simplify', 'lcssa', 'loop-instsimplify', 'loop-simplifycfg', 'licm', 'loop-rotate', 'simple-loop-unswitch',
    'loop-idiom', 'indvars', 'loop-deletion', 'loop-unroll-full', 'loop-distribute', 'loop-vectorize', 'loop-load-elim',
    'vector-combine', 'loop-unroll', 'loop-sink', 'transform-warning'])]
  foreach pass : ['cgp', 'lsr', 'block-placement', 'branch-fold', 'copyprop', 'peephole', 'machine-cse', 'machine-licm', 'machine-sink']
    simulated_args += '-mllvm=-disable-' + pass
  endforeach
endif

subdir('core')
subdir('volfiles')
subdir('protocol')
subdir('rpc')
subdir('xlators')
subdir('client')
subdir('glusterfsd')
subdir('glusterd')
subdir('cli')
if get_option('csi').enabled()
  assert(not minimal, 'The CSI driver needs libgfapi: set -Dminimal=false or -Dcsi=disabled')
  subdir('csi')
endif
subdir('docs/man')
install_subdir('docs', install_dir: doc_dir, exclude_directories: ['internals', 'man'])
if get_option('tests')
  # What is tested is optimised. The tests themselves compile faster with little of it.
  # What a function calls its variables, a neighbour that is compiled with it may call a helper.
  test_args = pic_args + ['-Wno-shadow', '-fmacro-prefix-map=' + meson.project_source_root() + '/=']
  test_args += is_optimized ? ['-Og', '-Wno-frame-larger-than'] : []
  # The precompiled header has defined GTEST_HAS_PTHREAD, and other fibers change the conditions of loops.
  test_args += is_development ? ['-Wno-macro-redefined', '-Wno-for-loop-analysis', '-Wno-unused-lambda-capture'] : []
  subdir('tests/pch')
  gtest_dep = declare_dependency(dependencies: [dependency('gtest'), test_pch_dep], compile_args: test_args)
  gmock_dep = dependency('gmock')
  subdir('tests')
endif
if get_option('bench') and not minimal
  subdir('bench')
endif

import('pkgconfig').generate(core_lib,
  name: 'ashlar',
  description: 'Headers and library for translators of the Ashlar distributed filesystem',
  subdirs: 'ashlar',
  requires: ['fmt'],
  extra_cflags: ['-std=c++23', '-D_FILE_OFFSET_BITS=64', '-D_GNU_SOURCE'],
  variables: {'xlatordir': '${libdir}/ashlar/xlator'})
