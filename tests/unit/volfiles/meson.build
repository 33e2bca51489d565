test('volfiles',
  executable('volfiles_test', files('examples_test.cc', 'generate_test.cc', 'option_graph_test.cc',
      'option_input_test.cc',
      'option_value_test.cc', 'recorded.cc', 'volfile_names_test.cc', 'volfile_test.cc', 'volume_options_test.cc'),
    include_directories: include_directories('..'),
    override_options: jumbo, dependencies: [volfiles_dep, places_dep, gtest_main_dep, gmock_dep]),
  suite: 'unit')
test('option-table', find_program('python3'), args: files('option_table_test.py'), suite: 'unit')
