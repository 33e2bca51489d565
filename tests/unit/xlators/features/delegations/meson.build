unit_tests += {'delegation-table': {'program': 'xlators', 'sources': files('table_test.cc')}}
