# No module: it stands above the graphs of the glusterfs program, which links it.
fuse3_dep = dependency('fuse3', version: '>=3.13')
fuse_bridge_lib = static_library('ashlar-fuse-bridge',
  files('atime_flags.cc', 'attr.cc', 'dir.cc', 'entry.cc', 'file.cc', 'fuse_bridge.cc', 'graph_switch.cc',
    'caller.cc', 'credentials.cc', 'invalidate.cc', 'invalidator.cc', 'lock.cc',
    'node_table.cc', 'range.cc', 'request.cc', 'session.cc', 'xattr.cc',
    'coherence.cc', 'kernel_cache.cc', 'open.cc', 'path_retries.cc'),
  include_directories: root_inc, override_options: jumbo,
  dependencies: [core_dep, front_dep, fuse3_dep])
fuse_bridge_dep = declare_dependency(link_with: fuse_bridge_lib, include_directories: root_inc,
  dependencies: [core_dep, front_dep, fuse3_dep])
