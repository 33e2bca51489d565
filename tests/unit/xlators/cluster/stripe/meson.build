unit_tests += {'stripe': {'program': 'layouts', 'timeout': 300, 'sources': files('layout_test.cc', 'stripe_test.cc')}}
