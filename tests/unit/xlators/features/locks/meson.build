unit_tests += {'locks': {'program': 'locks', 'sources': files(
  'chaos_test.cc', 'clear_test.cc', 'counts_test.cc', 'domain_locks_test.cc', 'grace_test.cc', 'mandatory_test.cc',
  'migration_test.cc', 'options_test.cc', 'posix_locks_test.cc', 'removal_test.cc', 'reclaim_test.cc')}}
unit_tests += {'volume-locks': {'program': 'volumes', 'timeout': 120, 'sources': files(
  'shared_reads_test.cc', 'first_lock_test.cc', 'delegation_test.cc', 'set_locks_test.cc', 'many_files_test.cc')}}
