test('local-file', executable('local_file_test', 'local_file_test.cc', dependencies: [rpc_dep, gtest_main_dep]))
