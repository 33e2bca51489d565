test('delegation-table', executable('delegation_table_test', 'table_test.cc',
  meson.project_source_root() / 'xlators/features/delegations/table.cc',
  override_options: jumbo, dependencies: [core_dep, gtest_main_dep]))
