# Whole stacks in one process on simulated lanes and networks.
unit_tests += {'sim': {'program': 'layouts', 'timeout': 300, 'sources': files(
  'reconnect_test.cc', 'reuse_test.cc', 'lagging_test.cc', 'change_order_test.cc', 'lead_test.cc')}}
