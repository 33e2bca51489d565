subdir('pch')
configure_file(input: 'manual.h.in', output: 'manual.h',
  configuration: {'DOC_DIR': get_option('prefix') / doc_dir})
core_sources = files(
  'acl.cc', 'call.cc', 'check.cc', 'connected_client.cc', 'daemon.cc', 'dict.cc', 'fiber.cc', 'file_read.cc', 'gfid.cc',
  'graph.cc', 'iatt.cc', 'inode.cc', 'io_profile.cc', 'iobuf.cc', 'keys.cc', 'leaf_offset.cc', 'lent_lane.cc',
  'loader.cc', 'log.cc', 'log_writer.cc', 'mount_identity.cc', 'options.cc', 'private_file.cc', 'process.cc',
  'processor_wait.cc', 'real_lane.cc', 'record_file.cc', 'result.cc', 'sim_lane.cc', 'sync.cc', 'wire_errno.cc',
  'network_transfers.cc', 'real_lane_threads.cc', 'report.cc',
  'xlator.cc',
  'brick_xattrs.cc', 'xfs_xattrs.cc',
  'name_text.cc', 'units.cc', 'units_time.cc', 'files.cc', 'exit_cause.cc', 'reached.cc',
)
core_lib = shared_library('ashlar-core', core_sources,
  override_options: simulated,
  include_directories: root_inc,
  dependencies: [pch_dep, threads_dep, fmt_dep, libevent_dep, libevent_pthreads_dep, boost_context_dep],
  install: true)
core_dep = declare_dependency(link_with: core_lib, include_directories: root_inc,
  dependencies: [pch_dep, threads_dep, fmt_dep, libevent_dep])

# What a translator outside of this tree is built against: #include "core/xlator.h".
install_headers(
  'acl.h', 'call.h', 'check.h', 'connected_client.h', 'dict.h', 'event.h', 'fiber.h', 'fops.h', 'gfid.h', 'graph.h',
  'iatt.h', 'inode.h', 'io_profile.h', 'iobuf.h', 'keys.h', 'lane.h', 'leaf_offset.h', 'loader.h', 'log.h', 'options.h',
  'pace.h', 'process.h', 'ref.h', 'reply_attributes.h', 'result.h', 'slots.h', 'statedump.h', 'sync.h', 'wire_errno.h',
  'xlator.h',
  subdir: 'ashlar/core')
