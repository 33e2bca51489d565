unit_tests += {'client': {'program': 'programs', 'sources': files(
  'volfile_source_test.cc', 'volfile_follower_test.cc', 'switched_off_test.cc')}}
test('mount.glusterfs', find_program('python3'),
  args: [files('mount_helper_test.py'), meson.project_build_root() / 'client' / 'mount' / 'mount.glusterfs', glusterfs],
  suite: 'unit')
