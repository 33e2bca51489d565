unit_tests += {'trash': {'program': 'xlators', 'sources': files('names_test.cc')}}
