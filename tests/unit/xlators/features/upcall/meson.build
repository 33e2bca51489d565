unit_tests += {'upcall': {'program': 'xlators', 'sources': files('upcall_test.cc', 'watch_registry_test.cc')}}
