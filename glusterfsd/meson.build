# A request allocates and frees some dozen small objects: with this allocator three bricks and a client make 5 to 9 %
# more small files than with the C library's. Sanitizers bring one of their own. libgfapi takes that of the program.
allocator_dep = declare_dependency()
if get_option('b_sanitize') == 'none'
  allocator_args = ['-DASHLAR_MIMALLOC']
  # Newer releases of mimalloc 3 call the heap of a thread a theap.
  if cpp.has_header_symbol('mimalloc.h', 'mi_theap_get_default')
    allocator_args += '-DASHLAR_MIMALLOC_THEAP'
  endif
  allocator_dep = declare_dependency(compile_args: allocator_args,
    dependencies: cpp.find_library('mimalloc', has_headers: 'mimalloc.h'))
endif

# Without main(), for the tests.
glusterfsd_lib = static_library('ashlar-glusterfsd',
  'brick_spans.cc', 'command_line.cc', 'heap_use.cc', 'path_healer.cc', 'service.cc', 'statedump_directory.cc',
  'admin/brick_bitrot.cc', 'admin/brick_files.cc', 'admin/brick_ops.cc', 'admin/brick_profile.cc', 'admin/brick_status.cc',
  'admin/heal_index.cc', 'admin/heal_info.cc', 'admin/heal_ops.cc', 'admin/heal_split_brain.cc', 'admin/rebalance_ops.cc',
  'admin/lost_brick.cc', 'admin/quota_ops.cc', 'admin/snapshot_ops.cc',
  'admin/brick_monitor.cc', 'admin/brick_qos.cc', 'admin/name_conflicts.cc',
  'restart/control_server.cc', 'restart/description.cc', 'restart/state_files.cc', 'restart/succession.cc',
  'restart/remount.cc', 'restart/supervisor.cc',
  places_h,
  cpp_args: '-DASHLAR_HEAL_PATH_PROGRAM="@0@"'.format(get_option('prefix') / get_option('libexecdir') / 'ashlar/heal-path'),
  override_options: jumbo,
  dependencies: [allocator_dep, volfile_source_dep, fuse_bridge_dep, json_bytes_dep, mount_control_dep])
glusterfsd_dep = declare_dependency(link_with: glusterfsd_lib,
  dependencies: [allocator_dep, volfile_source_dep, fuse_bridge_dep, mount_control_dep])

glusterfs = executable('glusterfs', 'main.cc', dependencies: glusterfsd_dep, cpp_args: pic_args,
  install: true, install_dir: get_option('sbindir'), install_rpath: get_option('prefix') / get_option('libdir'))
install_symlink('glusterfsd', pointing_to: 'glusterfs', install_dir: get_option('sbindir'))

executable('gf_attach', 'gf_attach.cc', places_h, dependencies: rpc_dep, cpp_args: pic_args, override_options: off_data_path,
  install: true, install_dir: get_option('sbindir'), install_rpath: get_option('prefix') / get_option('libdir'))
