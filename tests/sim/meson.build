# Compiled apart from its callers: it defines functions of the C library, which _FORTIFY_SOURCE would define inline.
system_calls = static_library('system_calls', 'system_calls.cc', include_directories: root_inc,
  cpp_args: '-U_FORTIFY_SOURCE')
# Whole clusters on simulated lanes and networks; `meson test` builds the modules first.
cluster_sim = executable('cluster_sim', 'check.cc', 'cluster.cc', 'copies.cc', 'delegation_audit.cc', 'faults.cc', 'file_system.cc',
  'journal_check.cc', 'main.cc', 'model.cc', 'operator.cc', 'quota_audit.cc', 'run.cc', 'session.cc', 'synced_file.cc', 'syncing_worker.cc',
  'tree_image.cc', 'volume.cc', 'worker.cc', 'worker_delegations.cc', 'worker_files.cc',
  'worker_clones.cc', 'worker_streams.cc',
  'volume_checker.cc', '../../xlators/performance/write-behind/write_queue.cc',
  '../../xlators/cluster/distribute/layout/hash.cc', '../../xlators/cluster/distribute/layout/layout.cc',
  '../../xlators/cluster/distribute/layout/name_rules.cc',
  cpp_args: is_optimized ? ['-O1'] : [],  # unlike the unit tests, it runs for minutes
  override_options: simulated, link_with: disperse_codec_lib, link_whole: system_calls,
  dependencies: [rpc_dep, check_dep, class_protocol_dep, journal_reader_dep, quota_protocol_dep, places_dep, gtest_dep,
    allocator_dep])
foreach volume, seeds : {'replica3': 300, 'arbiter': 120, '2x3': 100, 'distribute': 100, 'disperse3': 150, 'disperse6': 150,
    '2x3-links': 100, 'disperse3-links': 100}
  last = is_sanitized ? 10 : seeds
  test('cluster-sim-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '1-3'], timeout: 300)
  test('cluster-sim-long-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '4-@0@'.format(last + 12)],
    suite: 'long', timeout: 900)
endforeach
# Kinds of volumes whose histories are long.
foreach volume, seeds : {'rebalance': 300, 'rebalance2x3': 60, 'shard': 100, 'rebalance-shard': 75,
    'replica3-disks': 100, 'disperse3-disks': 100, 'rebalance-shares': 100, 'rebalance2x3-shares': 40,
    'rebalance-disperse': 60, 'shard-disperse': 100, 'rebalance-stripe': 100, 'rebalance-shard2x3': 40,
    'rebalance-user': 100, 'rebalance2x3-user': 40, 'rebalance-stripe-user': 60, 'classes': 40, 'classes-shard': 30}
  last = is_sanitized ? 6 : seeds
  test('cluster-sim-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '1-1'], timeout: 300)
  test('cluster-sim-long-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '2-@0@'.format(last + 3)],
    suite: 'long', timeout: 1800)
endforeach
test('cluster-sim-delegations', cluster_sim, args: ['--volume', '2x3-[rw][er]*', '--seeds', '1-1'], timeout: 300)
test('cluster-sim-puts', cluster_sim, args: ['--volume', 'disperse3-write+*', '--seeds', '1-1'], timeout: 300)
test('cluster-sim-long-delegations', cluster_sim,
  args: ['--volume', '*-[rw][er][ai]*', '--seeds', is_sanitized ? '2-4' : '2-42'], suite: 'long', timeout: 1800)
foreach volume : ['2x3-links-quota', 'distribute-journal', 'bin-replica3']
  test('cluster-sim-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '1-2'], timeout: 300)
endforeach
test('cluster-sim-long-quota', cluster_sim, args: ['--volume', '*-quota', '--seeds', is_sanitized ? '1-2' : '1-100'],
  suite: 'long', timeout: 1800)
test('cluster-sim-long-journal', cluster_sim, args: ['--volume', '*-journal*', '--seeds', is_sanitized ? '1-2' : '1-30'],
  suite: 'long', timeout: 1800)
test('cluster-sim-long-recycle', cluster_sim, args: ['--volume', 'bin-*', '--seeds', is_sanitized ? '1-2' : '1-63'],
  suite: 'long', timeout: 1800)
foreach volume : ['replica3-stream', 'arbiter-stream', 'rebalance-stream']
  test('cluster-sim-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '1-1'], timeout: 300)
endforeach
test('cluster-sim-long-streams', cluster_sim, args: ['--volume', '*-stream', '--seeds', is_sanitized ? '2-3' : '2-40'],
  suite: 'long', timeout: 1800)
foreach volume : ['2x3-clone', 'disperse3-clone+durability', 'shard-clone']
  test('cluster-sim-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '1-1'], timeout: 300)
endforeach
test('cluster-sim-long-clones', cluster_sim, args: ['--volume', '*-clone', '--seeds', is_sanitized ? '2-3' : '2-40'],
  suite: 'long', timeout: 1800)
test('cluster-sim-check', cluster_sim, args: ['--volume', 'shard-check', '--seeds', '1-1'], timeout: 300)
test('cluster-sim-long-check', cluster_sim, args: ['--volume', '*-check*', '--seeds', is_sanitized ? '2-3' : '2-30'],
  suite: 'long', timeout: 1800)
# Power loss and disk errors.
foreach volume : ['replica3+redundancy', 'arbiter+redundancy', 'disperse3+redundancy', 'rebalance2x3+redundancy',
    'replica3+durability', 'disperse3+durability', 'rebalance+durability', 'shard+durability', 'rebalance-stripe+durability',
    'rebalance+sync-points']
  test('cluster-sim-' + volume, cluster_sim, args: ['--volume', volume, '--seeds', '1-1'], timeout: 300)
endforeach
test('cluster-sim-long-disk-faults', cluster_sim, args: ['--volume', '*+*', '--seeds', is_sanitized ? '2-4' : '2-23'],
  suite: 'long', timeout: 1800)
test('cluster-sim-kept', cluster_sim, args: ['--kept', files('kept_seeds')], timeout: 300)
test('cluster-sim-long-early-seeds', cluster_sim, args: ['--kept', files('early_seeds')], suite: 'long', timeout: 900)
subdir('pool')
subdir('capture')
subdir('georep')
subdir('s3')
test('cluster-sim-replay', find_program('replay.py'), timeout: 300,
  args: [cluster_sim, '1-1', 'replica3', 'rebalance2x3', 'disperse3+redundancy', 'shard+durability'])
test('cluster-sim-long-replay', find_program('replay.py'), args: [cluster_sim, '1-1'], suite: 'long', timeout: 900)
if not is_sanitized
  test('cluster-sim-mutants', find_program('mutants.py'), args: [meson.project_build_root()],
    depends: cluster_sim, suite: 'long', timeout: 1200)
endif
