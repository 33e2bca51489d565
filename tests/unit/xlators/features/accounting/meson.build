test('accounting',
  executable('accounting_test', 'accounting_test.cc', dependencies: [quota_protocol_dep, places_dep, gtest_main_dep]),
  timeout: 600)
