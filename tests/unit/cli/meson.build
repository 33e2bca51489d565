unit_tests += {'cli': {'program': 'programs', 'sources': files(
  'doctor_test.cc', 'heal_test.cc', 'health_test.cc', 'json_test.cc', 'program_test.cc', 'volume_bricks_test.cc',
  'volume_life_test.cc', 'volume_rebalance_test.cc', 'volume_view_test.cc', 'words_test.cc', 'names_test.cc',
  'retention_test.cc')}}
test('generated docs', find_program('python3'),
  args: [meson.project_source_root() / 'tools' / 'generate-docs', '--check'],
  suite: 'unit')
