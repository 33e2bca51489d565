# Loads the modules of the build tree; `meson test` builds them first.
test('delegations', executable('delegations_test', 'read_test.cc', 'write_test.cc',
  'brick_changes_test.cc', override_options: jumbo,
  dependencies: [volfile_source_dep, places_dep, gtest_main_dep]), timeout: 120)
test('delegation_requests', executable('delegation_requests_test',
  'agreement_test.cc', 'attached_acquire_test.cc', 'cached_xattrs_test.cc', 'rmdir_steps_test.cc',
  'degraded_test.cc', 'sharded_test.cc', 'durable_writes_test.cc', 'known_answers_test.cc',
  'gateways_test.cc', 'new_file_messages_test.cc', 'cold_disks_test.cc',
  override_options: jumbo,
  dependencies: [volfile_source_dep, places_dep, gtest_main_dep]), timeout: 120)
test('renames', executable('renames_test', 'logged_rename_test.cc', 'name_locks_test.cc',
  'outdated_graph_test.cc', 'full_disks_test.cc', 'atomic_names_test.cc',
  override_options: jumbo,
  dependencies: [volfile_source_dep, places_dep, gtest_main_dep]), timeout: 120)
