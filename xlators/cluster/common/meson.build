# What replicate and disperse have in common; each of them has a copy of its own.
cluster_common_lib = static_library('cluster_common', 'anonymous_inodes.cc', 'brick_lock.cc', 'brick_verification.cc', 'child_group.cc', 'copy_attributes.cc', 'directory_reader.cc',
  'heal_daemon.cc', 'heal_index.cc', 'listing.cc', 'passed_locks.cc', 'places.cc',
  dependencies: rpc_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
