places = configuration_data({
  'VERSION': meson.project_version(),
  'XLATOR_DIR': get_option('prefix') / xlator_dir,
  'LIBEXEC_DIR': get_option('prefix') / get_option('libexecdir') / 'glusterfs',
  'LOG_DIR': get_option('localstatedir') / 'log' / 'glusterfs',
  'RUN_DIR': get_option('localstatedir') / 'run' / 'gluster',
})
places_h = configure_file(input: 'places.h.in', output: 'places.h', configuration: places)

# For everything that follows a volume's description: the program, and libgfapi.
volfile_source_lib = static_library('ashlar-volfile-source', 'implicit_xlators.cc', 'volfile_source.cc',
  'report_sender.cc', 'span_xlators.cc', 'volfile_follower.cc', 'brick_changes.cc', 'thin_arbiter_links.cc',
  'unreachable_bricks.cc',
  override_options: jumbo, dependencies: [rpc_dep, volfiles_dep])
volfile_source_dep = declare_dependency(link_with: volfile_source_lib, dependencies: [rpc_dep, volfiles_dep])

subdir('mount')
if not minimal
  subdir('clone')
  subdir('journal')
  subdir('check')
  subdir('heal-path')
  subdir('recycle')
  subdir('snapview-server')
  subdir('libgfapi')
  subdir('snapshot-diff')
endif
