unit_tests += {'fuse': {'program': 'fuse', 'sources': files(
  'entry_test.cc', 'file_test.cc', 'listing_test.cc', 'lock_test.cc', 'switch_test.cc', 'consistency_test.cc',
  'direct_write_test.cc', 'restart_test.cc')}}
unit_tests += {'fuse-page-version': {'program': 'fuse', 'sources': files('page_version_test.cc')}}
unit_tests += {'fuse-recent-parents': {'program': 'fuse', 'sources': files('recent_parents_test.cc')}}
unit_tests += {'fuse-keep-cache': {'program': 'fuse', 'sources': files('keep_cache_test.cc')}}
unit_tests += {'fuse-credentials': {'program': 'fuse', 'sources': files('credentials_test.cc')}}
unit_tests += {'lock-records': {'program': 'fuse', 'sources': files('lock_records_test.cc')}}
# A program of its own, because it replaces a function of the C library.
test('fuse-large-pages', executable('large_pages_test', 'large_pages_test.cc',
  dependencies: [fuse_bridge_dep, gtest_main_dep]))
