unit_tests += {'s3-formats': {'program': 's3', 'sources': files(
  'framing_test.cc', 'model_test.cc', 'signature_test.cc', 'policy_test.cc', 'history_test.cc', 'object_lock_test.cc',
  'lifecycle_test.cc')}}
