# The S3 gateway on a simulated volume, with virtual time and power losses.
test('s3-sim',
  executable('s3_sim', 'durability_test.cc', 'limits_test.cc', 'listing_test.cc', 'simulated_gateway.cc',
    '../file_system.cc', '../tree_image.cc', '../volume.cc', '../georep/simulated_site.cc',
    override_options: jumbo, link_whole: system_calls,
    dependencies: [s3_store_dep, class_protocol_dep, places_dep, gtest_main_dep]),
  timeout: 300)
