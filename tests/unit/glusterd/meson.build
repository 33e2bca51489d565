unit_tests += {'glusterd': {'program': 'glusterd', 'timeout': 120, 'sources': files(
  'machine_test.cc', 'snapshot_test.cc', 's3_state_test.cc', 'state_bricks_test.cc', 'state_test.cc', 'store_test.cc',
  'classes_test.cc')}}
unit_tests += {'glusterd daemon': {'program': 'glusterd', 'timeout': 120, 'sources': files(
  'brick_directory_test.cc', 'links_test.cc', 'monitor_test.cc', 'operations_bricks_test.cc', 'operations_test.cc',
  'parts_test.cc', 'health_test.cc', 'console_test.cc', 'disk_encryption_test.cc', 'rebalance_test.cc',
  'self_heal_test.cc', 'settings_test.cc', 'events_test.cc', 'failure_domains_test.cc', 'spares_test.cc',
  'process_supervisor_test.cc', 'stop_verdict_test.cc')}}
# One order of commands for all nodes of a pool. ASHLAR_SEEDS chooses the random histories.
unit_tests += {'raft': {'program': 'glusterd', 'timeout': 120, 'env': {'ASHLAR_SEEDS': '1-4'}, 'sources': files(
  'raft_sim_test.cc', 'raft_test.cc')}}
