unit_tests += {'index': {'program': 'xlators', 'sources': files(
  'index_test.cc', 'recovery_test.cc', 'virtual_directories_test.cc')}}
