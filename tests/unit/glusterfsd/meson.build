test('glusterfsd',
  executable('glusterfsd_test', 'arguments_test.cc', 'heal_ops_test.cc', 'brick_ops_test.cc',
    override_options: jumbo, dependencies: [glusterfsd_dep, gtest_main_dep]),
  suite: 'unit')
test('man pages', find_program('python3'),
  args: [files('man_pages_test.py'), meson.project_source_root(), glusterfs],
  suite: 'unit')
