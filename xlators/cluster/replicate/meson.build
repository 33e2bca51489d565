replicate_sources = files('background_heal.cc', 'changelog.cc', 'eager_lock.cc', 'entry.cc', 'failed_sync.cc', 'faults.cc', 'files.cc',
  'good_copies.cc', 'group.cc', 'heal.cc', 'heal_at_once.cc', 'heal_commands.cc', 'heal_data.cc', 'heal_doubt.cc', 'heal_entry.cc',
  'heal_info.cc', 'heal_metadata.cc', 'heal_name.cc', 'heal_unreadable.cc', 'heal_verify.cc', 'heal_way.cc', 'locks.cc', 'lookup.cc', 'lookup_one.cc', 'quorum.cc', 'read.cc', 'replicate.cc',
  'split_brain.cc', 'sync.cc', 'tenure.cc', 'unverified.cc', 'xattrs.cc')
replicate_lib = static_library('replicate', replicate_sources, link_with: cluster_common_lib,
  dependencies: rpc_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('replicate', 'module.cc', link_whole: replicate_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'cluster')
