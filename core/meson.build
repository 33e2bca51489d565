subdir('pch')
configure_file(input: 'manual.h.in', output: 'manual.h',
  configuration: {'DOC_DIR': get_option('prefix') / doc_dir})
core_sources = files(
  'runtime/check.cc', 'runtime/fiber.cc', 'runtime/iobuf.cc', 'runtime/lent_lane.cc', 'runtime/network_transfers.cc',
  'runtime/processor_wait.cc', 'runtime/reached.cc', 'runtime/real_lane.cc', 'runtime/real_lane_threads.cc',
  'runtime/result.cc', 'runtime/sim_lane.cc', 'runtime/sync.cc',
  'fops/acl.cc', 'fops/call.cc', 'fops/dict.cc', 'fops/gfid.cc', 'fops/iatt.cc', 'fops/inode.cc', 'fops/keys.cc',
  'fops/leaf_offset.cc', 'fops/wire_errno.cc',
  'graph/graph.cc', 'graph/loader.cc', 'graph/options.cc', 'graph/xlator.cc',
  'log/log.cc', 'log/log_writer.cc',
  'reports/connected_client.cc', 'reports/io_profile.cc', 'reports/report.cc',
  'process/daemon.cc', 'process/exit_cause.cc', 'process/process.cc',
  'storage/brick_xattrs.cc', 'storage/file_read.cc', 'storage/files.cc', 'storage/mount_identity.cc',
  'storage/private_file.cc', 'storage/record_file.cc', 'storage/xfs_xattrs.cc',
  'text/name_text.cc', 'text/units.cc', 'text/units_time.cc',
  'runtime/idle_memory.cc',
)
core_lib = shared_library('ashlar-core', core_sources,
  override_options: simulated, cpp_args: simulated_args,
  include_directories: root_inc,
  dependencies: [pch_dep, threads_dep, fmt_dep, libevent_dep, libevent_pthreads_dep, boost_context_dep],
  install: true)
core_dep = declare_dependency(link_with: core_lib, include_directories: root_inc,
  dependencies: [pch_dep, threads_dep, fmt_dep, libevent_dep])

# What a translator outside of this tree is built against: #include "core/xlator.h".
# These headers stay in core/ itself, and everything else is in its folders.
install_headers(
  'acl.h', 'call.h', 'check.h', 'connected_client.h', 'dict.h', 'event.h', 'fiber.h', 'fops.h', 'gfid.h', 'graph.h',
  'iatt.h', 'inode.h', 'io_profile.h', 'iobuf.h', 'keys.h', 'lane.h', 'leaf_offset.h', 'loader.h', 'log.h', 'options.h',
  'pace.h', 'process.h', 'ref.h', 'reply_attributes.h', 'result.h', 'slots.h', 'statedump.h', 'sync.h', 'wire_errno.h',
  'xlator.h',
  subdir: 'ashlar/core')
