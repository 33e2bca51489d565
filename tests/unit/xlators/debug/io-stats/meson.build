unit_tests += {'io-stats': {'program': 'xlators', 'sources': files('io_stats_test.cc')}}
