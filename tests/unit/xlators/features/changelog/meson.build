test('changelog', executable('changelog_test', 'journal_test.cc', 'reader_test.cc',
  objects: changelog_module.extract_all_objects(recursive: false),
  override_options: jumbo, dependencies: [journal_reader_dep, isal_dep, gtest_main_dep]))
