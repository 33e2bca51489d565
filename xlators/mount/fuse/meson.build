# A library, not a translator: the glusterfs program links it and runs it above the graph.
fuse3_dep = dependency('fuse3', version: '>=3.10')
fuse_bridge_lib = static_library('ashlar-fuse-bridge',
  files('atime_flags.cc', 'fuse_bridge.cc', 'graph_switch.cc', 'node_table.cc', 'request.cc', 'session.cc',
    'implicit_opens.cc', 'request_reader.cc',
    'cache/coherence.cc', 'cache/invalidate.cc', 'cache/invalidator.cc', 'cache/kernel_cache.cc',
    'cache/mapped_writes.cc', 'cache/notifier_thread.cc', 'cache/path_retries.cc',
    'identity/caller.cc', 'identity/credentials.cc',
    'meta/operations.cc', 'meta/tree.cc', 'ops/new_file.cc',
    'ops/attr.cc', 'ops/dir.cc', 'ops/entry.cc', 'ops/file.cc', 'ops/file_system.cc', 'ops/listing_handover.cc', 'ops/lock.cc', 'ops/open.cc', 'ops/range.cc',
    'ops/xattr.cc',
    'restart/device.cc', 'restart/pause.cc', 'restart/recorder.cc', 'restart/reopen.cc', 'restart/stop_state.cc',
    'restart/table_file.cc', 'restart/takeover.cc', 'reopener.cc', 'handshake.cc', 'host_settings.cc', 'cache/shared_mappings.cc',
    'brick_search.cc', 'ops/export.cc', 'cache/split_appends.cc'),
  include_directories: root_inc, override_options: jumbo,
  dependencies: [core_dep, front_dep, fuse3_dep, dependency('libxxhash')])
fuse_bridge_dep = declare_dependency(link_with: fuse_bridge_lib, include_directories: root_inc,
  dependencies: [core_dep, front_dep, fuse3_dep])
