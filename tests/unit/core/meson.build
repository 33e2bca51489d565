unit_tests += {'core': {'program': 'core', 'sources': files(
  'fiber_test.cc', 'dict_test.cc', 'io_slabs_test.cc', 'lent_lane_test.cc', 'options_test.cc', 'pace_test.cc',
  'log_test.cc', 'private_file_test.cc', 'units_test.cc', 'text_parts_test.cc', 'files_test.cc', 'graph_test.cc')}}
unit_tests += {'exit cause': {'program': 'core', 'sources': files('exit_cause_test.cc')}}
# A program of its own, because it replaces functions of the C library.
test('iobuf pages', executable('iobuf_pages_test', 'iobuf_pages_test.cc', dependencies: [core_dep, gtest_main_dep]))
