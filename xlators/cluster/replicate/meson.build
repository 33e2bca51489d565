replicate_sources = files(
  'block_vote.cc', 'heal/unconfirmed.cc', 'heal/interrupted_write.cc',
  'changelog.cc', 'failed_sync.cc', 'faults.cc', 'files.cc', 'good_replicas.cc', 'group.cc', 'locks.cc',
  'lookup.cc', 'lookup_subset.cc', 'quorum.cc', 'read.cc', 'replicate.cc', 'sync.cc', 'unverified.cc', 'xattrs.cc',
  'mandatory_locks.cc',
  'heal/client_heal.cc', 'heal/commands.cc', 'heal/data.cc', 'heal/deleted.cc', 'heal/directory.cc', 'heal/healer.cc',
  'heal/info.cc', 'heal/metadata.cc', 'heal/steps.cc', 'heal/paths.cc', 'heal/small_file.cc',
  'heal/split_brain.cc', 'heal/unreadable.cc', 'heal/verify.cc',
  'transaction/held_lock.cc', 'transaction/late_blame.cc', 'transaction/lock_policy.cc', 'transaction/new_entry.cc',
  'transaction/relay_gauge.cc', 'transaction/relay_planner.cc', 'transaction/write_sender.cc',
  'transaction/write_groups.cc', 'heal/events.cc',
  'transaction/copy_range.cc', 'transaction/transaction_base.cc',
  'recheck.cc', 'lead_hold.cc',
  'heal/settle.cc', 'heal/name_recovery.cc',
  'heal/name/contested_removal.cc', 'heal/name/decision.cc', 'heal/name/heal_name.cc', 'heal/name/propagate.cc',
  'heal/name/without_gfid.cc', 'non-atomic/interrupted_change.cc', 'non-atomic/trusted.cc',
  'thin_arbiter/clearing.cc', 'thin_arbiter/id_file.cc', 'thin_arbiter/thin_arbiter.cc',
)
replicate_lib = static_library('replicate', replicate_sources, 'module.cc',
  link_with: cluster_common_lib,
  dependencies: [rpc_dep, isal_dep], cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
shared_module('replicate', link_whole: replicate_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'cluster')
