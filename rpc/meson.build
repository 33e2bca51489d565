rpc_lib = shared_library('ashlar-rpc',
  'client.cc', 'connection.cc', 'send_queue.cc', 'server.cc',
  'codec/dict_codec.cc', 'codec/glfs4.cc', 'codec/onc.cc', 'codec/record.cc', 'codec/record_checksum.cc',
  'codec/payload_checksum.cc', 'codec/xdr.cc',
  'rdma/load_module.cc', 'rdma/stream.cc',
  'shm/link.cc', 'shm/memory.cc', 'shm/rings.cc',
  'tls/authority.cc', 'tls/key_update.cc',
  'tls/context.cc', 'tls/diagnosis.cc', 'tls/openssl.cc', 'tls/options.cc', 'tls/secure_access.cc', 'tls/tls.cc',
  'transport/other_process.cc', 'transport/peer_user.cc', 'transport/pending_connections.cc', 'transport/sim.cc',
  'transport/local_ports.cc',
  'transport/socket_address.cc', 'transport/socket_stream.cc', 'transport/socket_transport.cc',
  'transport/transport.cc', 'witness/witness.cc',
  protocol_sources,
  'call_budget.cc',
  override_options: simulated, cpp_args: simulated_args,
  dependencies: [core_dep, isal_dep, dependency('openssl', version: '>=3.0')], install: true)
rpc_dep = declare_dependency(link_with: rpc_lib, dependencies: core_dep)
if not minimal
  subdir('rdma')
endif
