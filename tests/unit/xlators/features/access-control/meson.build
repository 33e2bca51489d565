unit_tests += {'access-control': {'program': 'xlators', 'sources': files('access_control_test.cc')}}
