# libtirpc's headers have the same names as ours: its side of the comparison sees only its own.
tirpc_oracle = static_library('tirpc-oracle', 'tirpc_oracle.cc',
  implicit_include_directories: false, dependencies: dependency('libtirpc'))
test('codec', executable('codec_test', 'codec_test.cc',
  link_with: tirpc_oracle,
  # The address sanitizer wraps libtirpc's functions; the linker would leave the library out.
  link_args: '-Wl,--no-as-needed',
  dependencies: [rpc_dep, dependency('libtirpc').partial_dependency(link_args: true),
    gtest_main_dep]))
test('rpc',
  executable('rpc_test', 'connection_test.cc', 'hostile_peer_test.cc', 'local_link_test.cc', 'record_test.cc', 'tls_test.cc',
    'socket_test.cc', 'transfer_test.cc', 'rdma/stream_test.cc',
    override_options: jumbo, dependencies: [rpc_dep, dependency('openssl'), gtest_main_dep]),
  timeout: is_sanitized ? 600 : 30)
# Shares its buffers, which the others must not.
test('shm-memory', executable('shm_memory_test', 'shm_memory_test.cc', dependencies: [rpc_dep, gtest_main_dep]))
test('shm-rings', executable('shm_rings_test', 'shm_rings_test.cc', dependencies: [rpc_dep, gtest_main_dep]))
