unit_tests += {'volfiles': {'program': 'programs', 'sources': files(
  'examples_test.cc', 'generate_test.cc', 'option_graph_test.cc', 'option_input_test.cc', 'option_value_test.cc',
  'volfile_names_test.cc', 'volfile_test.cc', 'volume_options_test.cc')}}
test('option-table', find_program('python3'), args: files('option_table_test.py'), suite: 'unit')
