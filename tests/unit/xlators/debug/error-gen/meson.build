unit_tests += {'error-gen': {'program': 'xlators', 'sources': files('error_gen_test.cc')}}
