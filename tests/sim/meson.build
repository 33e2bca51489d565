# Compiled apart from its callers: it defines functions of the C library, which _FORTIFY_SOURCE would define inline.
system_calls = static_library('system_calls', 'system_calls.cc', 'change_filter.cc', include_directories: root_inc,
  cpp_args: '-U_FORTIFY_SOURCE', override_options: jumbo, dependencies: is_development ? pch_dep : [])
# What the simulators of clusters, of geo-replication and of the S3 gateway share.
sim_volume_lib = static_library('sim_volume', 'file_system.cc', 'shape.cc', 'tree_image.cc', 'volume.cc',
  override_options: simulated, cpp_args: simulated_args, dependencies: [class_protocol_dep, volfile_source_dep])
sim_volume_dep = declare_dependency(link_with: sim_volume_lib, link_whole: system_calls,
  dependencies: [class_protocol_dep, volfile_source_dep])
# Whole clusters on simulated lanes and networks; `meson test` builds the modules first.
sim_cluster_lib = static_library('sim_cluster', 'cluster.cc', 'delegation_audit.cc', 'journal_check.cc', 'process.cc',
  'thin_arbiter.cc', 'witnesses.cc', 'partitions.cc',
  cpp_args: ['-Wno-shadow', simulated_args], override_options: simulated, dependencies: volfile_source_dep)
cluster_sim = executable('cluster_sim', 'check.cc', 'copies.cc', 'delays.cc', 'durability_history.cc', 'faults.cc',
  'lister.cc', 'old_files.cc', 'lock_model.cc', 'lock_users.cc',
  'model.cc', 'model_history.cc', 'name_race.cc', 'operator.cc', 'quota_audit.cc', 'racers.cc',
  'rot.cc', 'run.cc', 'session.cc', 'surviving_writers.cc',
  'synced_file.cc', 'syncing_worker.cc', 'volume_checker.cc', 'worker.cc', 'worker_clones.cc',
  'worker_delegations.cc', 'worker_files.cc', 'worker_streams.cc', 'idle_writer.cc', 'deleted_files.cc',
  '../../xlators/performance/write-behind/write_queue.cc',
  '../../xlators/cluster/distribute/layout/hash.cc', '../../xlators/cluster/distribute/layout/layout.cc',
  '../../xlators/cluster/distribute/layout/name_rules.cc',
  'outages/inspection.cc', 'outages/outage_history.cc', 'outages/promised_tree.cc', 'outages/rack.cc',
  'outages/tree_user.cc',
  'busy_names.cc', 'shared_file.cc', 'call_fault.cc', 'sweep/observer.cc', 'sweep/script.cc', 'sweep/trial.cc', 'main.cc',
  cpp_args: is_optimized ? ['-O1'] : simulated_args,  # unlike the unit tests, it runs for minutes
  override_options: simulated, link_with: [sim_cluster_lib, disperse_codec_lib],
  dependencies: [sim_volume_dep, front_dep, check_dep, journal_reader_dep, quota_protocol_dep, places_dep, gtest_dep,
    allocator_dep])
test('cluster-sim-drawn', cluster_sim, timeout: 300, args: ['--seeds', '3-5', '--expect', 'a fault occurs'])
test('cluster-sim-marks', cluster_sim, suite: 'long', timeout: 900,
  args: ['--seeds', '1-12', '--expect', 'a change is in doubt', '--expect', 'a descriptor is used again after a pause',
    '--expect', 'a cache answers while a brick is away',
    '--expect', 'an open file moves to a new graph', '--expect', 'heal daemon: unverified bricks are verified'])
test('cluster-sim-outages', cluster_sim, suite: 'long', timeout: 300,
  args: ['--volume', 'disperse3+outages,away,host,again,clocks,revert,full,kills,appends', '--seeds', '1-5',
    '--expect', 'everything is read while a server is away', '--expect', 'a client dies together with bricks',
    '--expect', 'the power fails again during recovery', '--expect', 'the servers boot with another time',
    '--expect', 'a checkpoint falls between two small appends', '--expect', 'servers reboot cleanly after their bricks were killed'])
test('cluster-sim-links', cluster_sim, suite: 'long', timeout: 300,
  args: ['--volume', '2x3+outages,links,names', '--seeds', '14-17', '--expect', 'names are looked up before their directory is listed',
    '--expect', 'distribute: an unlink is synced before its linkto file is removed'])
test('cluster-sim-appends', cluster_sim, timeout: 300,
  args: ['--volume', 'disperse3+outages,appends', '--seeds', '23-23',
    '--expect', 'disperse: a file is synced before a write that follows a checkpoint'])
test('cluster-sim-two-replicas', cluster_sim, timeout: 300,
  args: ['--volume', 'replica2', '--seeds', '6-7', '--expect', 'the outdated server boots first',
    '--expect', 'lead: a brick takes the lead with the vote of the witness', '--expect', 'lead: both bricks wait, and one takes the lead',
    '--expect', 'lead: a brick without the lead has its partner blame itself',
    '--expect', 'lead: a waiting brick refuses to serve alone', '--expect', 'replicate: a client releases the lead of a brick'])
test('cluster-sim-late-write', cluster_sim, timeout: 300,
  args: ['--volume', 'replica2', '--seeds', '51-51',
    '--expect', 'client: a request that has outlasted its connection is not sent again'])
test('cluster-sim-old-refusal', cluster_sim, timeout: 300,
  args: ['--volume', 'replica2', '--seeds', '7-7', '--expect', 'a client gets a vote that was refused earlier'])
test('cluster-sim-addresses', cluster_sim, suite: 'long', timeout: 300,
  args: ['--volume', 'disperse3,addresses', '--seeds', '1-2', '--expect', 'a brick refuses a connection that is meant for another'])
test('cluster-sim-reverts', cluster_sim, timeout: 300,
  args: ['--volume', 'disperse3+outages,revert,full', '--seeds', '4-5', '--expect', 'a disk returns to the state of a stopped brick'])
test('cluster-sim-batteries', cluster_sim, suite: 'long', timeout: 300,
  args: ['--volume', 'replica3+outages,batteries,emptied', '--seeds', '1-6',
    '--expect', 'replicate: a replica yields to one whose brick has outlived its own',
    '--expect', 'recovery: a brick that nothing has prepared or served starts as reverted'])
test('cluster-sim-writers', cluster_sim, suite: 'long', timeout: 300,
  args: ['--volume', 'disperse3+durability,writers,caches,idle', '--seeds', '1-3',
    '--expect', 'a writer learns of a power loss from a write or a close', '--expect', 'server: an idle brick takes a checkpoint',
    '--expect', 'client: the checkpoints of other bricks hide a loss', '--expect', 'front: all changes of a client are on the disks',
    '--expect', 'a program appends to a full volume'])
foreach layout, mark : {'replica3': 'a scrub repairs changed bytes', 'disperse3+redundancy': 'a disk changes the bytes of a file'}
  test('cluster-sim-rot-' + layout.split('+')[0], cluster_sim, timeout: 300,
    args: ['--volume', layout + ',defaults,rot', '--seeds', '1-2', '--expect', mark])
endforeach
test('cluster-sim-killed-checksums', cluster_sim, timeout: 300,
  args: ['--volume', 'distribute2,bitrot,mid-fop', '--seeds', '20-25',
    '--expect', 'brick: a start completes the checksums of an interrupted change',
    '--expect', 'brick: a start restores the checksums of a file that was being renamed'])
test('cluster-sim-user-xattrs', cluster_sim, timeout: 300,
  args: ['--volume', 'replica3+outages,kills,full,user-xattrs', '--seeds', '1-2', '--expect', 'a gfid is stored in the user form'])
test('cluster-sim-busy-names', cluster_sim, timeout: 300,
  args: ['--volume', 'replica3,slow,crowd,read-only', '--seeds', '1-2', '--skip', 'worker1,worker2,worker3,worker4,lock-users',
    '--expect', 'names: a request keeps waiting for a slow change', '--expect', 'hundreds of requests wait for one name',
    '--expect', 'name records: a brick asks the daemon to decide a change'])
foreach layout, mark : {'replica3,shard': 'replicate heal: a deleted open file gets a new replica',
    'disperse3': 'disperse heal: a deleted open file gets a new fragment'}
  test('cluster-sim-deleted-' + layout.split(',')[0], cluster_sim, timeout: 300,
    args: ['--volume', layout + ',deleted', '--seeds', '1-3', '--skip', 'worker1,worker2,worker3,worker4,lock-users',
      '--expect', mark, '--expect', 'a deleted file stays open while every brick fails in turn',
      '--expect', 'a deleted file stays open through a reset of all connections'])
endforeach
if is_sanitized
  test('cluster-sim-long-drawn', cluster_sim, args: ['--seeds', '13-120'], suite: 'long', timeout: 3600)
endif
test('cluster-sim-sweep', find_program('python3'), args: [files('sweep_test.py'), cluster_sim], timeout: 300)
test('cluster-sim-campaign', find_program('python3'), args: files('campaign_test.py'))
subdir('pool')
subdir('capture')
subdir('georep')
subdir('s3')
test('cluster-sim-replay', find_program('replay.py'), args: [cluster_sim, '1-1', '--volume', 'replica3'], timeout: 300)
test('cluster-sim-long-replay', find_program('replay.py'), args: [cluster_sim, '1-100'], suite: 'long', timeout: 3600)
