test('replicate-changelog', executable('replicate_changelog_test', 'changelog_test.cc',
  'name_decision_test.cc',
  link_whole: replicate_lib,
  dependencies: [rpc_dep, gtest_main_dep]))
# On simulated bricks; `meson test` builds their modules first.
test('replicate', executable('replicate_test', 'basic_test.cc', 'chaos_test.cc', 'fault_test.cc', 'few_messages_test.cc', 'heal_daemon_test.cc', 'heal_names_test.cc', 'heal_removal_test.cc', 'heal_rename_test.cc', 'heal_sources_test.cc', 'heal_test.cc',
  'heal_while_away_test.cc', 'power_loss_test.cc', 'interrupted_heal_test.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 900)
replicate_faults_test = executable('replicate_faults_test', 'disk_error_test.cc', 'split_brain_test.cc',
  '../common/healed_open_files_test.cc', '../common/interrupted_change_test.cc',
  'heal_times_test.cc', 'new_replicas_test.cc', 'thin_arbiter_test.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep])
every_request = '*.NoFailedRequest*:NewReplicasTest.*'
test('replicate-faults', replicate_faults_test, args: ['--gtest_filter=-' + every_request], timeout: 300)
test('replicate-faults-long', replicate_faults_test, args: ['--gtest_filter=' + every_request], suite: 'long', timeout: 900)
test('streams', executable('streams_test', 'pipeline_test.cc', 'relay_gauge_test.cc', 'relay_test.cc',
  '../../../../../xlators/cluster/replicate/transaction/relay_gauge.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 300)
test('round-trips', executable('round_trips_test', '../common/round_trips_test.cc', '../common/compound_steps_test.cc',
  '../common/failed_change_test.cc', '../common/lock_turns_test.cc', 'write_groups_test.cc',
  '../common/anonymous_inodes_test.cc', '../common/heal_order_test.cc', '../common/hedged_reads_test.cc', link_with: cluster_common_lib,
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 300)
test('redundant-sets', executable('redundant_sets_test', '../common/atomic_put_test.cc', '../common/copy_range_test.cc',
  '../common/recent_changes_test.cc', '../common/replace_test.cc', '../common/reverted_brick_test.cc',
  '../common/outlived_brick_test.cc', '../common/write_back_test.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 300)
test('incomplete-replica', executable('incomplete_replica_test', 'incomplete_replica_test.cc',
  dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 300)
name_recovery_test = executable('name_recovery_test', '../common/name_recovery_test.cc', '../common/heal_evidence_test.cc',
  '../../../../sim/tree_image.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep])
test('name-recovery', name_recovery_test, args: ['--gtest_filter=-*.Every*'], timeout: 300)
test('name-recovery-long', name_recovery_test, args: ['--gtest_filter=*.Every*'], suite: 'long', timeout: 3600)
