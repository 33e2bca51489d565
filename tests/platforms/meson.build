# For tests/platforms/arm64. The other tests of distribute and disperse would need most of the product.
if meson.is_cross_build()
  executable('arm64_test', 'arm64_test.cc', '../unit/xlators/cluster/distribute/hash_test.cc',
    '../../xlators/cluster/distribute/layout/hash.cc', '../../xlators/cluster/distribute/layout/name_rules.cc',
    '../unit/xlators/cluster/disperse/codec_test.cc', '../unit/xlators/cluster/disperse/payloads_test.cc',
    link_with: disperse_codec_lib, override_options: jumbo, dependencies: [core_dep, dependency('libcrypto'), gtest_main_dep])
endif
