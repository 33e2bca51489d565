# Loads the modules of the build tree; `meson test` builds them first.
test('recycle', executable('recycle_test', 'recycle_test.cc',
  dependencies: [volfile_source_dep, recycle_protocol_dep, places_dep, gtest_main_dep]), timeout: 120)
