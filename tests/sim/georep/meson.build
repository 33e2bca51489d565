# Two volumes and a geo-replication session between them.
georep_sim = executable('georep_sim', 'main.cc', 'simulated_site.cc', 'tree.cc', 'publisher.cc',
  cpp_args: is_optimized ? ['-O1'] : [], override_options: jumbo,
  dependencies: [sim_volume_dep, places_dep, gtest_dep, allocator_dep])
test('georep-sim-long', georep_sim, args: ['1', is_sanitized ? '4' : '100'], suite: 'long', timeout: 7200)
