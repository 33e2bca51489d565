test('local-file', executable('local_file_test', 'local_file_test.cc', dependencies: [rpc_dep, gtest_main_dep]))
test('protocol-extensions', find_program('python3'), args: files('extensions_test.py'))
test('recovery-record', executable('recovery_record_test', 'recovery_record_test.cc',
  dependencies: [core_dep, gtest_main_dep]))
test('brick-formats', executable('brick_formats_test', 'handle_walk_test.cc', 'internal_xattrs_test.cc',
  'keys_test.cc', override_options: jumbo, dependencies: [core_dep, gtest_main_dep]))
test('s3-formats', executable('s3_formats_test', 's3_formats_test.cc', dependencies: [s3_protocol_dep, gtest_main_dep]))
test('fop-helpers', executable('fop_helpers_test', 'effects_test.cc', 'file_client_test.cc', override_options: jumbo,
  dependencies: [core_dep, gtest_main_dep]))
