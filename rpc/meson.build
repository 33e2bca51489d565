rpc_lib = shared_library('ashlar-rpc',
  'dict_codec.cc', 'glfs4.cc', 'heal.cc', 'xdr.cc',
  'client.cc', 'connection.cc', 'near_link.cc', 'near_memory.cc', 'near_rings.cc', 'newcomers.cc', 'onc.cc', 'record.cc', 'send_queue.cc', 'server.cc', 'sim.cc',
  'openssl.cc', 'other_process.cc', 'peer_user.cc', 'rdma/load_module.cc', 'rdma/stream.cc', 'secure_access.cc', 'socket_address.cc', 'socket_stream.cc', 'socket_transport.cc', 'tls.cc', 'tls_context.cc', 'tls_options.cc', 'tls_trouble.cc', 'transport.cc',
  override_options: jumbo,
  dependencies: [core_dep, dependency('openssl', version: '>=3.0')], install: true)
rpc_dep = declare_dependency(link_with: rpc_lib, dependencies: core_dep)
subdir('rdma')
