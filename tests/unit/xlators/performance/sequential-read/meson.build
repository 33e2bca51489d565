test('sequential-read', executable('sequential_read_test', 'sequential_read_test.cc',
  objects: sequential_read_module.extract_all_objects(recursive: false),
  dependencies: [core_dep, gtest_main_dep]))
