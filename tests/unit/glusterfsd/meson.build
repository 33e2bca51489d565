unit_tests += {'glusterfsd': {'program': 'programs', 'sources': files(
  'arguments_test.cc', 'heal_ops_test.cc', 'brick_ops_test.cc')}}
test('man pages', find_program('python3'),
  args: [files('man_pages_test.py'), meson.project_source_root(), glusterfs],
  suite: 'unit')
