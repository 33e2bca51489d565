unit_tests += {'accounting': {'program': 'volumes', 'timeout': 600, 'sources': files('accounting_test.cc')}}
