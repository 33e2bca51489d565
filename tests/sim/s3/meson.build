# The S3 gateway on a simulated volume, with virtual time and power losses.
test('s3-sim',
  executable('s3_sim', 'durability_test.cc', 'limits_test.cc', 'listing_test.cc', 'simulated_gateway.cc',
    'versions_test.cc', 'version_listing_test.cc',
    'clock_test.cc', 'request_counts_test.cc',
    '../georep/simulated_site.cc',
    override_options: jumbo,
    dependencies: [s3_store_dep, sim_volume_dep, places_dep, gtest_main_dep]),
  timeout: 300)
