unit_tests += {'recycle': {'program': 'volumes', 'timeout': 120, 'sources': files('recycle_test.cc')}}
