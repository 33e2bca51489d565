locks_sources = files('abandoned.cc', 'clear.cc', 'contention.cc', 'counts.cc', 'domain_fops.cc', 'dump.cc', 'grace.cc',
  'change_order.cc', 'locks.cc',
  'mandatory.cc', 'migration.cc', 'module.cc', 'posix_fops.cc', 'posix_locks.cc', 'removal.cc', 'trace.cc',
  'xattr_fops.cc', 'lock_history.cc', 'reclaim.cc', 'lock_receipts.cc', 'delegation.cc')
locks_lib = static_library('locks', locks_sources,
  dependencies: rpc_dep, cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
shared_module('locks', link_whole: locks_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
