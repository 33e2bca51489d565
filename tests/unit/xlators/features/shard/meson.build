unit_tests += {'shard': {'program': 'layouts', 'timeout': 300, 'sources': files(
  'format_test.cc', 'data_test.cc', 'names_test.cc', 'clients_test.cc', 'sync_test.cc', 'lost_lock_test.cc',
  'truncation_test.cc')}}
