unit_tests += {'utime': {'program': 'xlators', 'sources': files('utime_test.cc')}}
