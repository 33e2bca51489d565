unit_tests += {'sequential-read': {'program': 'xlators', 'sources': files('sequential_read_test.cc')}}
