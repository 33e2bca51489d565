unit_tests += {'selinux': {'program': 'xlators', 'sources': files('selinux_test.cc')}}
