test('fuse',
  executable('fuse_test', 'entry_test.cc', 'file_test.cc', 'listing_test.cc', 'lock_test.cc', 'switch_test.cc',
    'consistency_test.cc', 'direct_write_test.cc', 'restart_test.cc',
    override_options: jumbo, dependencies: [fuse_bridge_dep, mount_control_dep, gtest_main_dep]))
test('fuse-large-pages', executable('large_pages_test', 'large_pages_test.cc',
  dependencies: [fuse_bridge_dep, gtest_main_dep]))
test('fuse-page-version', executable('page_version_test', 'page_version_test.cc',
  include_directories: root_inc, dependencies: [core_dep, gtest_main_dep]))
test('fuse-recent-parents', executable('recent_parents_test', 'recent_parents_test.cc',
  include_directories: root_inc, dependencies: [core_dep, gtest_main_dep]))
test('fuse-keep-cache', executable('keep_cache_test', 'keep_cache_test.cc',
  dependencies: [fuse_bridge_dep, gtest_main_dep]))
test('fuse-credentials', executable('credentials_test', 'credentials_test.cc',
  dependencies: [fuse_bridge_dep, gtest_main_dep]))
