unit_tests += {'delay-gen': {'program': 'xlators', 'sources': files('delay_gen_test.cc')}}
