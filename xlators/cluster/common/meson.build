# What replicate and disperse have in common; each of them has a copy of its own.
cluster_common_lib = static_library('cluster_common', 'heal/anonymous_inodes.cc', 'lock/brick_lock.cc', 'heal/brick_verification.cc', 'child_group.cc', 'heal/copy_attributes.cc', 'directory_reader.cc',
  'heal/heal_daemon.cc', 'heal/heal_index.cc', 'listing.cc', 'lock/caller_locks.cc', 'location_xattrs.cc',
  dependencies: rpc_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
