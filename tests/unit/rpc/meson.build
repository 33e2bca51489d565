# libtirpc's headers have the same names as ours: its side of the comparison sees only its own.
tirpc_oracle = static_library('tirpc-oracle', 'tirpc_oracle.cc',
  implicit_include_directories: false, dependencies: dependency('libtirpc'))
unit_tests += {'codec': {'program': 'rpc', 'sources': files('codec_test.cc')}}
unit_tests += {'rpc': {'program': 'rpc', 'timeout': is_sanitized ? 600 : 30, 'sources': files(
  'connection_test.cc', 'hostile_peer_test.cc', 'local_link_test.cc', 'record_test.cc', 'tls_test.cc', 'socket_test.cc',
  'transfer_test.cc', 'rdma/stream_test.cc', 'call_budget_test.cc')}}
# Shares its buffers, which the others must not.
unit_tests += {'shm-memory': {'program': 'rpc', 'sources': files('shm_memory_test.cc')}}
unit_tests += {'shm-rings': {'program': 'rpc', 'sources': files('shm_rings_test.cc')}}
