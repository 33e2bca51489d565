unit_tests += {'worm': {'program': 'xlators', 'sources': files('worm_test.cc')}}
