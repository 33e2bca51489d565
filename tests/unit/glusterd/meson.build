glusterd_test = executable('glusterd_test', 'machine_test.cc', 'snapshot_test.cc',
  's3_state_test.cc', 'state_bricks_test.cc', 'state_test.cc', 'store_test.cc',
  'classes_test.cc',
  # Tables of cases are built on the main stack.
  cpp_args: '-Wframe-larger-than=65536',
  override_options: jumbo, dependencies: [glusterd_dep, places_dep, gtest_main_dep])
test('glusterd', glusterd_test, timeout: 120)
glusterd_daemon_test = executable('glusterd_daemon_test',
  'brick_directory_test.cc', 'links_test.cc', 'monitor_test.cc', 'operations_bricks_test.cc', 'operations_test.cc', 'parts_test.cc',
  'health_test.cc', 'console_test.cc',
  'disk_encryption_test.cc',
  'rebalance_test.cc', 'self_heal_test.cc', 'settings_test.cc',
  'events_test.cc', 'failure_domains_test.cc', 'spares_test.cc', 'process_supervisor_test.cc',
  'stop_verdict_test.cc',
  cpp_args: '-Wframe-larger-than=65536',
  override_options: jumbo, dependencies: [glusterd_daemon_dep, places_dep, gtest_main_dep])
test('glusterd daemon', glusterd_daemon_test, timeout: 120)

# One order of commands for all nodes of a pool. ASHLAR_SEEDS chooses the random histories.
raft_test = executable('raft_test', 'raft_pool.cc', 'raft_sim_test.cc', 'raft_test.cc',
  cpp_args: '-Wframe-larger-than=65536',
  override_options: jumbo, dependencies: [glusterd_dep, places_dep, gtest_main_dep])
test('raft', raft_test, env: {'ASHLAR_SEEDS': '1-4'}, timeout: 120)
test('raft-long', raft_test, args: ['--gtest_filter=RaftSimulation.*'],
  env: {'ASHLAR_SEEDS': is_sanitized ? '5-200' : '5-6000'}, suite: 'long', timeout: 1800)
