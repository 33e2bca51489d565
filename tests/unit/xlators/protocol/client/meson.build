unit_tests += {'protocol': {'program': 'xlators', 'sources': files(
  '../auth_test.cc', '../pair_test.cc', '../throttle_test.cc', '../tls_pair_test.cc', '../glusterfs_clients_test.cc',
  '../handshake_test.cc', '../request_log_test.cc', '../ipc_senders_test.cc', '../grants_test.cc')}}
