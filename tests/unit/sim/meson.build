# Whole stacks in one process on simulated lanes and networks; `meson test` builds the modules first.
test('sim',
  executable('sim_test', 'reconnect_test.cc', 'reuse_test.cc', 'lagging_test.cc', 'change_order_test.cc',
    override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep, gmock_dep]),
  timeout: 300)
