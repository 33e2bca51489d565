unit_tests += {'read-only': {'program': 'xlators', 'sources': files('read_only_test.cc')}}
