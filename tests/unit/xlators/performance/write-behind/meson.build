unit_tests += {'write-behind': {'program': 'xlators', 'sources': files('write_behind_test.cc')}}
