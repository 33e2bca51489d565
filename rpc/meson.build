rpc_lib = shared_library('ashlar-rpc',
  'codec/dict_codec.cc', 'codec/glfs4.cc', protocol_sources, 'codec/xdr.cc',
  'client.cc', 'connection.cc', 'shm/link.cc', 'shm/memory.cc', 'shm/rings.cc', 'transport/pending_connections.cc', 'codec/onc.cc', 'codec/record.cc', 'send_queue.cc', 'server.cc', 'transport/sim.cc',
  'tls/openssl.cc', 'transport/other_process.cc', 'transport/peer_user.cc', 'rdma/load_module.cc', 'rdma/stream.cc', 'tls/secure_access.cc', 'transport/socket_address.cc', 'transport/socket_stream.cc', 'transport/socket_transport.cc', 'tls/tls.cc', 'tls/context.cc', 'tls/options.cc', 'tls/diagnosis.cc', 'transport/transport.cc',
  override_options: jumbo,
  dependencies: [core_dep, dependency('openssl', version: '>=3.0')], install: true)
rpc_dep = declare_dependency(link_with: rpc_lib, dependencies: core_dep)
subdir('rdma')
