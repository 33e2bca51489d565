unit_tests += {'arbiter': {'program': 'xlators', 'sources': files('arbiter_test.cc')}}
