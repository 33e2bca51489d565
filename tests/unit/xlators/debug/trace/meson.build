unit_tests += {'trace': {'program': 'xlators', 'sources': files('trace_test.cc')}}
