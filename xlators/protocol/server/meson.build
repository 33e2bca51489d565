# The library lacks the exported symbol, so that a test can link both client and server.
protocol_server_lib = static_library('protocol-server',
  'auth.cc', 'fops.cc', 'handshake.cc', 'identity.cc', 'server.cc', 'session.cc', 'throttle.cc',
  'relay/part_buffer.cc', 'relay/peer_link.cc', 'relay/relay.cc', 'generation_notices.cc', 'request_log.cc',
  'added_replicas.cc', 'admission.cc', 'checkpoint_notices.cc', 'stall_watch.cc', 'vanished_clients.cc',
  'lead/contact.cc', 'lead/lead.cc', 'lead/partner_blame.cc', 'lead/requests.cc', 'lead/standing.cc',
  'lead/witnesses.cc',
  dependencies: rpc_dep, cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
shared_module('server', 'module.cc', link_whole: protocol_server_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'protocol')
