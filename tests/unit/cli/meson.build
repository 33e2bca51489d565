test('cli',
  executable('cli_test', files('doctor_test.cc', 'heal_test.cc', 'health_test.cc', 'json_test.cc', 'program_test.cc', 'sample_kit.cc',
      'volume_bricks_test.cc', 'volume_life_test.cc', 'volume_rebalance_test.cc',
      'volume_view_test.cc', 'words_test.cc', 'names_test.cc', 'retention_test.cc'),
    override_options: jumbo, dependencies: [cli_dep, places_dep, gtest_main_dep]),
  suite: 'unit')
test('generated docs', find_program('python3'),
  args: [meson.project_source_root() / 'tools' / 'generate-docs', '--check'],
  suite: 'unit')
