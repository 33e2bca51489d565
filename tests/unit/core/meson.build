core_test = executable('core_test', 'fiber_test.cc', 'dict_test.cc', 'io_slabs_test.cc', 'lent_lane_test.cc', 'options_test.cc', 'pace_test.cc',
  'log_test.cc', 'private_file_test.cc', 'units_test.cc', 'text_parts_test.cc', 'files_test.cc', 'graph_test.cc',
  override_options: jumbo, dependencies: [core_dep, gtest_main_dep])
test('core', core_test)
# A program of its own, because it forks.
test('exit cause', executable('exit_cause_test', 'exit_cause_test.cc', dependencies: [core_dep, gtest_main_dep]))
# A program of its own, because it replaces functions of the C library.
test('iobuf pages', executable('iobuf_pages_test', 'iobuf_pages_test.cc', dependencies: [core_dep, gtest_main_dep]))
