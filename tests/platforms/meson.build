# For tests/platforms/arm64. The other tests of distribute would need most of the product.
if meson.is_cross_build()
  executable('arm64_test', 'arm64_test.cc', '../unit/xlators/cluster/distribute/hash_test.cc',
    '../../xlators/cluster/distribute/layout/hash.cc', '../../xlators/cluster/distribute/layout/name_rules.cc',
    override_options: jumbo, dependencies: [core_dep, gtest_main_dep])
endif
