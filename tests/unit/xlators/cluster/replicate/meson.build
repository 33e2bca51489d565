unit_tests += {'replicate-changelog': {'program': 'replicate', 'sources': files(
  'changelog_test.cc', 'name_decision_test.cc')}}
unit_tests += {'replicate': {'program': 'replicate', 'timeout': 900, 'sources': files(
  'basic_test.cc', 'chaos_test.cc', 'fault_test.cc', 'few_messages_test.cc', 'heal_daemon_test.cc',
  'heal_names_test.cc', 'heal_removal_test.cc', 'heal_rename_test.cc', 'heal_sources_test.cc', 'heal_test.cc',
  'heal_while_away_test.cc', 'power_loss_test.cc', 'interrupted_heal_test.cc')}}
every_request = '*.NoFailedRequest*:NewReplicasTest.*'
unit_tests += {'replicate-faults': {'program': 'replicate', 'timeout': 300, 'filter': '-' + every_request, 'sources': files(
  'disk_error_test.cc', 'split_brain_test.cc', '../common/healed_open_files_test.cc',
  '../common/interrupted_change_test.cc', 'heal_times_test.cc', 'new_replicas_test.cc', 'thin_arbiter_test.cc')}}
unit_tests += {'streams': {'program': 'replicate', 'timeout': 300, 'sources': files(
  'pipeline_test.cc', 'relay_gauge_test.cc', 'relay_test.cc')}}
unit_tests += {'round-trips': {'program': 'replicate', 'timeout': 300, 'sources': files(
  '../common/round_trips_test.cc', '../common/compound_steps_test.cc', '../common/failed_change_test.cc',
  '../common/lock_turns_test.cc', 'write_groups_test.cc', '../common/anonymous_inodes_test.cc',
  '../common/heal_order_test.cc', '../common/hedged_reads_test.cc')}}
unit_tests += {'incomplete-replica': {'program': 'replicate', 'timeout': 300, 'sources': files(
  'incomplete_replica_test.cc')}}
unit_tests += {'name-recovery': {'program': 'replicate', 'timeout': 300, 'filter': '-*.Every*', 'sources': files(
  '../common/name_recovery_test.cc', '../common/heal_evidence_test.cc')}}
# A program of its own, because write_back_test.cc replaces functions of the C library.
test('redundant-sets', executable('redundant_sets_test', '../common/atomic_put_test.cc', '../common/copy_range_test.cc',
  '../common/recent_changes_test.cc', '../common/replace_test.cc', '../common/reverted_brick_test.cc',
  '../common/outlived_brick_test.cc', '../common/write_back_test.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 300)
unit_tests += {'heal-cost': {'program': 'replicate', 'timeout': 300, 'sources': files(
  '../common/sparse_heal_test.cc', '../common/large_heal_test.cc', 'small_heal_test.cc')}}
