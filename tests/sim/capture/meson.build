capture_sim = executable('capture_sim', 'capture_test.cc', '../file_system.cc', '../tree_image.cc',
  '../../../glusterd/snapshots/brick_copies.cc',
  override_options: jumbo, link_whole: system_calls, dependencies: [core_dep, places_dep, gtest_dep])
test('capture-sim', capture_sim, args: ['--seeds', '1-1'], timeout: 300)
test('capture-sim-long', capture_sim, args: ['--seeds', is_sanitized ? '2-11' : '2-501'], suite: 'long', timeout: 1800)
