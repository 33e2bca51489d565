configure_file(input: 'mount.glusterfs.in', output: 'mount.glusterfs',
  configuration: {
    'GLUSTERD_DIR': get_option('localstatedir') / 'lib' / 'glusterd',
    'LOG_DIR': get_option('localstatedir') / 'log' / 'glusterfs',
    'SBIN_DIR': get_option('prefix') / get_option('sbindir'),
  },
  install: true, install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')
# For a remount without a line in fstab, mount(8) looks for the helper by the type in the mount table.
install_symlink('mount.fuse.glusterfs', pointing_to: 'mount.glusterfs', install_dir: get_option('sbindir'))

executable('umount.fuse.glusterfs', 'umount.cc', places_h, cpp_args: pic_args, override_options: off_data_path,
  dependencies: mount_control_dep,
  install: true, install_dir: get_option('sbindir'), install_rpath: get_option('prefix') / get_option('libdir'))
