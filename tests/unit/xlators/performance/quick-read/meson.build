unit_tests += {'quick-read': {'program': 'xlators', 'sources': files('quick_read_test.cc')}}
