unit_tests += {'pass-through': {'program': 'xlators', 'sources': files('pass_through_test.cc')}}
