test('client',
  executable('client_test', 'volfile_source_test.cc', 'volfile_follower_test.cc', 'switched_off_test.cc',
    override_options: jumbo, dependencies: [volfile_source_dep, gtest_main_dep]),
  suite: 'unit')
test('mount.glusterfs', find_program('python3'),
  args: [files('mount_helper_test.py'), meson.project_build_root() / 'client' / 'mount' / 'mount.glusterfs', glusterfs],
  suite: 'unit')
