unit_tests += {'leases': {'program': 'xlators', 'sources': files('leases_test.cc')}}
