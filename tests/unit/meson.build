unit_test_lib = static_library('unit-test', 'main.cc', 'xlators/xlator_test.cc',
  override_options: jumbo, dependencies: [core_dep, places_dep, gtest_dep])
gtest_main_dep = declare_dependency(link_with: unit_test_lib, dependencies: [places_dep, gtest_dep])

# Each unit of compilation instantiates the same templates again, so many tests share a program and its units. A test
# is a process that runs the cases of its own sources; see main.cc. The folders add their tests to this table.
unit_tests = {}
subdir('core')
subdir('volfiles')
subdir('protocol')
subdir('rpc')
subdir('xlators')
subdir('client')
subdir('glusterfsd')
subdir('glusterd')
subdir('cli')
subdir('sim')

# What each program needs besides the sources of its tests. Many also load the modules of the build tree, which
# `meson test` builds first. A program can link only one module, because all export the same symbol.
xlators = meson.project_source_root() / 'xlators'
unit_programs = {
  'core': {'dependencies': core_dep},
  'rpc': {
    'link_with': tirpc_oracle,
    # The address sanitizer wraps libtirpc's functions; the linker would leave the library out.
    'link_args': '-Wl,--no-as-needed',
    'dependencies': [rpc_dep, dependency('openssl'), dependency('libtirpc').partial_dependency(link_args: true)],
  },
  'posix': {'link_whole': posix_lib, 'dependencies': posix_deps},
  'locks': {'link_whole': locks_lib, 'dependencies': rpc_dep},
  # The other translators that are tested alone.
  'xlators': {
    'sources': [
      xlators / 'debug/error-gen/errors.cc', xlators / 'debug/io-stats/tally.cc',
      xlators / 'features/changelog/segments.cc', xlators / 'features/changelog/writer.cc',
      xlators / 'features/delegations/table.cc',
      xlators / 'features/upcall/watch_registry.cc', xlators / 'features/upcall/xattr_interest.cc',
      xlators / 'performance/io-threads/fair_gate.cc', xlators / 'performance/quick-read/contents.cc',
    ],
    'objects': index_module.extract_all_objects(recursive: false),
    'link_with': [pass_through_lib, trash_lib],
    'link_whole': [protocol_client_lib, protocol_server_lib],
    'dependencies': [rpc_dep, journal_reader_dep, isal_dep],
  },
  'distribute': {
    'objects': distribute_module.extract_all_objects(recursive: false),
    'link_whole': distribute_lib,
    'dependencies': [rpc_dep, check_protocol_dep],
  },
  'replicate': {'sources': '../sim/tree_image.cc', 'link_with': [replicate_lib, cluster_common_lib], 'dependencies': rpc_dep},
  # Disperse, stripe, shard, and single bricks.
  'layouts': {
    'sources': [xlators / 'cluster/disperse/heal/name_decision.cc', xlators / 'cluster/stripe/layout.cc'],
    'link_with': [disperse_codec_lib, shard_lib],
    'dependencies': [rpc_dep, dependency('libcrypto'), gmock_dep],
  },
  # Whole volumes, with the graphs that glusterd generates.
  'volumes': {'dependencies': [rpc_dep, volfile_source_dep, recycle_protocol_dep, quota_protocol_dep]},
  'fuse': {'dependencies': [fuse_bridge_dep, mount_control_dep]},
  's3': {'dependencies': [s3_formats_dep, s3_protocol_dep]},
  'glusterd': {
    'sources': 'glusterd/raft_pool.cc',
    'cpp_args': '-Wframe-larger-than=65536',  # tables of cases are built on the main stack
    'dependencies': glusterd_daemon_dep,
  },
  # The command lines, and the generation and fetching of volfiles.
  'programs': {
    'sources': ['cli/sample_kit.cc', 'volfiles/recorded.cc'],
    'dependencies': [cli_dep, glusterfsd_dep, volfile_source_dep, volfiles_dep, gmock_dep],
  },
}
unit_program = {}
foreach program, needs : unit_programs
  sources = []
  foreach name, one : unit_tests
    sources += one['program'] == program ? one['sources'] : []
  endforeach
  unit_program += {program: executable(program + '_test', sources, override_options: jumbo,
    kwargs: needs + {'dependencies': [needs['dependencies'], gtest_main_dep]})}
endforeach
foreach name, one : unit_tests
  test(name, unit_program[one['program']], env: one.get('env', {}), timeout: one.get('timeout', 30),
    args: one['sources'] + ('filter' in one ? ['--gtest_filter=' + one['filter']] : []))
endforeach

test('replicate-faults-long', unit_program['replicate'],
  args: [unit_tests['replicate-faults']['sources'], '--gtest_filter=' + every_request], suite: 'long', timeout: 900)
test('name-recovery-long', unit_program['replicate'],
  args: [unit_tests['name-recovery']['sources'], '--gtest_filter=*.Every*'], suite: 'long', timeout: 3600)
test('raft-long', unit_program['glusterd'], args: ['--gtest_filter=RaftSimulation.*'],
  env: {'ASHLAR_SEEDS': is_sanitized ? '5-200' : '5-6000'}, suite: 'long', timeout: 1800)
