# The library lacks the exported symbol, so that a test can link both client and server.
protocol_client_lib = static_library('protocol-client',
  'callbacks.cc', 'checkpoint_watch.cc', 'connection.cc', 'files.cc', 'fops.cc', 'local_reads.cc', 'local_reader.cc',
  'unsynced.cc', 'generation.cc', 'lag.cc', 'lock_delegations.cc', 'count_exchange.cc', 'fd_registry.cc',
  dependencies: [rpc_dep, isal_dep], cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
shared_module('client', 'module.cc', link_whole: protocol_client_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'protocol')
