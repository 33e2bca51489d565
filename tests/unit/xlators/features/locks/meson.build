locks_tests = files('chaos_test.cc', 'clear_test.cc', 'counts_test.cc', 'domain_locks_test.cc', 'grace_test.cc',
  'mandatory_test.cc', 'migration_test.cc', 'options_test.cc', 'posix_locks_test.cc', 'removal_test.cc',
  'reclaim_test.cc')
test('locks', executable('locks_test', locks_tests,
  link_whole: locks_lib,
  override_options: jumbo, dependencies: [rpc_dep, gtest_main_dep]))
# Loads the modules of the build tree; `meson test` builds them first.
test('volume-locks', executable('volume_locks_test', 'shared_reads_test.cc', 'first_lock_test.cc',
  'delegation_test.cc', 'set_locks_test.cc',
  override_options: jumbo, dependencies: [volfile_source_dep, places_dep, gtest_main_dep]), timeout: 120)
