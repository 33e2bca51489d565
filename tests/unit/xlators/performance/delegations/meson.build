unit_tests += {'delegations': {'program': 'volumes', 'timeout': 120, 'sources': files(
  'read_test.cc', 'write_test.cc', 'brick_changes_test.cc')}}
unit_tests += {'delegation_requests': {'program': 'volumes', 'timeout': 120, 'sources': files(
  'agreement_test.cc', 'attached_acquire_test.cc', 'cached_xattrs_test.cc', 'rmdir_steps_test.cc', 'degraded_test.cc',
  'sharded_test.cc', 'durable_writes_test.cc', 'known_answers_test.cc', 'gateways_test.cc', 'new_file_messages_test.cc',
  'cold_disks_test.cc')}}
unit_tests += {'renames': {'program': 'volumes', 'timeout': 120, 'sources': files(
  'logged_rename_test.cc', 'name_locks_test.cc', 'outdated_graph_test.cc', 'full_disks_test.cc',
  'atomic_names_test.cc', 'name_doubt_test.cc')}}
unit_tests += {'request-counts': {'program': 'volumes', 'timeout': 120, 'sources': files(
  'shared_syncs_test.cc', 'removal_requests_test.cc', 'large_directories_test.cc', 'linked_files_test.cc')}}
