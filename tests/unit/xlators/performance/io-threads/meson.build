unit_tests += {'io-threads': {'program': 'xlators', 'sources': files('io_threads_test.cc')}}
