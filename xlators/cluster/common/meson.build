# The code that the cluster translators share. Each module links a copy of its own.
cluster_common_sources = files(
  'partial_opens.cc', 'listed_attributes.cc',
  'child_group.cc', 'child_status.cc', 'directory_reader.cc', 'hedged_reads.cc', 'listing.cc', 'location_xattrs.cc',
  'heal/anonymous_inodes.cc', 'heal/brick_verification.cc', 'heal/copy_attributes.cc', 'heal/damage_repair.cc', 'heal/heal_daemon.cc',
  'heal/backlog.cc', 'heal/confirmation.cc', 'heal/heal_index.cc',
  'lock/brick_lock.cc', 'lock/caller_locks.cc', 'lock/lock_recovery.cc', 'lock/set_locks.cc', 'lock/setattr_with_lock.cc',
  'heal/lost_names.cc', 'lagging_children.cc', 'heal/index_reader.cc',
  'names/name_agreement.cc', 'names/name_attempt.cc', 'names/record_removal.cc',
  'recovery/name_recovery.cc', 'recovery/name_survey.cc', 'recovery/reference_brick.cc', 'recovery/repeat_renames.cc',
  'recovery/changed_names.cc', 'heal/holes.cc', 'heal/large_files.cc', 'names/shared_syncs.cc',
)
cluster_common_lib = static_library('cluster_common', cluster_common_sources,
  dependencies: rpc_dep, cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
