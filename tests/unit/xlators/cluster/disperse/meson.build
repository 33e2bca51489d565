unit_tests += {'disperse-codec': {'program': 'layouts', 'sources': files(
  'codec_test.cc', 'payloads_test.cc', 'name_decision_test.cc')}}
unit_tests += {'disperse': {'program': 'layouts', 'timeout': 900, 'sources': files(
  'basic_test.cc', 'fault_test.cc', 'few_messages_test.cc', 'heal_test.cc')}}
unit_tests += {'disperse-durability': {'program': 'layouts', 'timeout': 900, 'sources': files(
  'durability_test.cc', 'absent_brick_test.cc', 'group_commit_test.cc', 'whole_fragments_test.cc',
  'write_epochs_test.cc')}}
