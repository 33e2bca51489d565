unit_tests += {'distribute': {'program': 'distribute', 'timeout': 600, 'sources': files(
  'attributes_test.cc', 'durability_test.cc', 'failure_test.cc', 'hash_test.cc', 'last_copy_test.cc', 'layout_test.cc',
  'leaf_offset_test.cc', 'move_race_test.cc', 'move_test.cc', 'names_test.cc', 'new_brick_test.cc',
  'final_miss_test.cc', 'growth_test.cc', 'planner_test.cc', 'race_test.cc', 'rebalance_test.cc',
  'rebalance_task_test.cc', 's3_keys_test.cc', 'shared_folder_test.cc', 'space_test.cc', 'moved_files_test.cc',
  'lost_locks_test.cc', 'hidden_files_test.cc', 'interrupted_rename_test.cc', 'mds_test.cc',
  'replicated_source_test.cc', 'idle_descriptors_test.cc', 'unknown_target_test.cc', 'stray_writes_test.cc',
  'late_client_test.cc', 'failed_request_test.cc', 'rival_copies_test.cc', 'apply_once_test.cc')}}
