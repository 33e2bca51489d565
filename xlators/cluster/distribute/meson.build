distribute_sources = files(
  'component.cc', 'distribute.cc', 'durability.cc', 'fops.cc', 'single_subvolume.cc', 'virtual_xattrs.cc',
  'commands.cc',
  'layout/hash.cc', 'layout/layout.cc', 'layout/name_rules.cc', 'layout/placement.cc', 'layout/space.cc',
  'layout/load.cc', 'layout/planner.cc',
  'directory/directories.cc', 'directory/directory_fops.cc', 'directory/heal.cc', 'directory/orphaned_copies.cc',
  'directory/readdir.cc', 'directory/subdirectories.cc', 'directory/trash_directories.cc', 'directory/trash_merge.cc',
  'namespace/create.cc', 'namespace/last_copy.cc', 'namespace/link.cc', 'namespace/linkto_repair.cc',
  'namespace/lock_set.cc', 'namespace/lookup.cc', 'namespace/name_locks.cc', 'namespace/remove.cc',
  'namespace/recycle.cc', 'namespace/rename.cc', 'namespace/rename_directory.cc', 'namespace/reply_evaluator.cc',
  'migration/client.cc', 'migration/duplicates.cc', 'migration/hard_links.cc', 'migration/migrator.cc',
  'migration/small_files.cc', 'migration/special_files.cc', 'migration/state.cc', 'migration/steps.cc',
  'rebalance/decommission.cc', 'rebalance/new_layouts.cc', 'rebalance/node_job.cc', 'rebalance/rebalance.cc',
  'migration/open_files.cc', 'quota.cc',
  'clones.cc',
  'locations.cc',
  'layout/classes.cc', 'rebalance/class_run.cc', 'rebalance/destinations.cc',
  'rebalance/linked_files.cc', 'directory/moved_files.cc', 'migration/overflow.cc',
  'namespace/rename_record.cc', 'namespace/rename_recovery.cc',
  'rebalance/checkpoint.cc', 'rebalance/crawl.cc', 'rebalance/resumption.cc',
  'directory/sorted_window.cc',
)
distribute_check_lib = static_library('distribute-check', 'check/diagnosis.cc', 'check/list.cc', 'check/repair.cc',
  dependencies: check_protocol_dep, override_options: off_data_path, cpp_args: xlator_cpp_args, pic: true)
distribute_lib = static_library('distribute', distribute_sources, link_with: distribute_check_lib,
  dependencies: [recycle_protocol_dep, quota_protocol_dep, class_protocol_dep],
  override_options: simulated, cpp_args: xlator_cpp_args, pic: true)
distribute_module = shared_module('distribute', 'module.cc', link_whole: distribute_lib, name_prefix: '', dependencies: core_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'cluster')
