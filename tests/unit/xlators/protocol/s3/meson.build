test('s3-formats', executable('s3_formats_test', 'framing_test.cc', 'model_test.cc', 'signature_test.cc',
  'policy_test.cc',
  'history_test.cc',
  'object_lock_test.cc',
  'lifecycle_test.cc',
  override_options: jumbo, dependencies: [s3_formats_dep, gtest_main_dep]))
