# On simulated bricks; `meson test` builds their modules first.
test('shard', executable('shard_test', 'format_test.cc', 'data_test.cc', 'names_test.cc', 'clients_test.cc', 'sync_test.cc',
  'lost_lock_test.cc', 'truncation_test.cc',
  override_options: jumbo, link_with: shard_lib, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 300)
