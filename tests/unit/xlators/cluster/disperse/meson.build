test('disperse-codec', executable('disperse_codec_test', 'codec_test.cc', 'payloads_test.cc',
  'name_decision_test.cc', '../../../../../xlators/cluster/disperse/heal/name_decision.cc',
  link_with: disperse_codec_lib, dependencies: [core_dep, dependency('libcrypto'), gtest_main_dep]))
# On simulated bricks; `meson test` builds their modules first.
test('disperse', executable('disperse_test', 'basic_test.cc', 'fault_test.cc', 'few_messages_test.cc', 'heal_test.cc',
  override_options: jumbo, link_with: disperse_codec_lib, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 900)
test('disperse-durability', executable('disperse_durability_test', 'durability_test.cc',
  'absent_brick_test.cc', 'group_commit_test.cc', 'whole_fragments_test.cc', 'write_epochs_test.cc',
  override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]), timeout: 900)
