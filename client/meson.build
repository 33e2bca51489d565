places = configuration_data({
  'VERSION': meson.project_version(),
  'XLATOR_DIR': get_option('prefix') / xlator_dir,
  'LIBEXEC_DIR': get_option('prefix') / get_option('libexecdir') / 'glusterfs',
  'LOG_DIR': get_option('localstatedir') / 'log' / 'glusterfs',
  'RUN_DIR': get_option('localstatedir') / 'run' / 'gluster',
})
places_h = configure_file(input: 'places.h.in', output: 'places.h', configuration: places)

# For everything that follows a volume's description: the program, and libgfapi.
volfile_source_lib = static_library('ashlar-volfile-source', 'volfile_source.cc',
  dependencies: [rpc_dep, volfiles_dep])
volfile_source_dep = declare_dependency(link_with: volfile_source_lib, dependencies: [rpc_dep, volfiles_dep])

# A request allocates and frees some dozen small objects: with this allocator three bricks and a client make 5 to 9 %
# more small files than with the C library's. Sanitizers bring one of their own. libgfapi takes that of the program.
allocator_dep = declare_dependency()
if get_option('b_sanitize') == 'none'
  allocator_dep = declare_dependency(compile_args: '-DASHLAR_MIMALLOC',
    dependencies: cpp.find_library('mimalloc', has_headers: 'mimalloc.h'))
endif

# Without main(), for the tests.
client_lib = static_library('ashlar-client',
  'arguments.cc', 'brick_files.cc', 'brick_ops.cc', 'brick_profile.cc', 'brick_status.cc',
  'heal_index.cc', 'heal_ops.cc', 'heal_split_brain.cc', 'heap_use.cc', 'rebalance_ops.cc', 'service.cc',
  places_h,
  override_options: jumbo,
  dependencies: [allocator_dep, volfile_source_dep, fuse_bridge_dep, dependency('nlohmann_json')])
client_dep = declare_dependency(link_with: client_lib, dependencies: [allocator_dep, volfile_source_dep, fuse_bridge_dep])

glusterfs = executable('glusterfs', 'main.cc', dependencies: client_dep, cpp_args: pic_args,
  install: true, install_dir: get_option('sbindir'), install_rpath: get_option('prefix') / get_option('libdir'))
install_symlink('glusterfsd', pointing_to: 'glusterfs', install_dir: get_option('sbindir'))

configure_file(input: 'mount.glusterfs.in', output: 'mount.glusterfs',
  configuration: {
    'GLUSTERD_DIR': get_option('localstatedir') / 'lib' / 'glusterd',
    'SBIN_DIR': get_option('prefix') / get_option('sbindir'),
  },
  install: true, install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')
# For a remount without a line in fstab, mount(8) looks for the helper by the type in the mount table.
install_symlink('mount.fuse.glusterfs', pointing_to: 'mount.glusterfs', install_dir: get_option('sbindir'))

subdir('libgfapi')
