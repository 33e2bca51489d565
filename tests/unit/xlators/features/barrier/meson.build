unit_tests += {'barrier': {'program': 'xlators', 'sources': files('barrier_test.cc')}}
