test('index', executable('index_test', 'index_test.cc', 'recovery_test.cc', 'virtual_directories_test.cc',
  objects: index_module.extract_all_objects(recursive: false),
  override_options: jumbo, dependencies: [core_dep, gtest_main_dep]))
