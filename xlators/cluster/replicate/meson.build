replicate_sources = files('heal/client_heal.cc', 'changelog.cc', 'transaction/lock_policy.cc', 'transaction/new_entry.cc', 'failed_sync.cc', 'faults.cc', 'files.cc',
  'good_replicas.cc', 'group.cc', 'heal/healer.cc', 'heal/small_file.cc', 'heal/commands.cc', 'heal/data.cc', 'heal/in_doubt.cc', 'heal/directory.cc',
  'heal/info.cc', 'heal/metadata.cc', 'heal/name.cc', 'heal/unreadable.cc', 'heal/verify.cc', 'heal/paths.cc', 'locks.cc', 'lookup.cc', 'lookup_subset.cc', 'quorum.cc', 'read.cc', 'replicate.cc',
  'heal/split_brain.cc', 'sync.cc', 'transaction/held_lock.cc', 'unverified.cc', 'xattrs.cc')
replicate_lib = static_library('replicate', replicate_sources, link_with: cluster_common_lib,
  dependencies: rpc_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('replicate', 'module.cc', link_whole: replicate_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'cluster')
