test('protocol',
  executable('protocol_test', '../auth_test.cc', '../pair_test.cc', '../throttle_test.cc', '../tls_pair_test.cc',
    '../glusterfs_clients_test.cc', '../handshake_test.cc',
    '../request_log_test.cc', '../ipc_senders_test.cc', '../grants_test.cc',
    link_whole: [protocol_client_lib, protocol_server_lib],
    override_options: jumbo, dependencies: [rpc_dep, places_dep, gtest_main_dep]))
