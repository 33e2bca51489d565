distribute_sources = files('directory/directories.cc', 'distribute.cc', 'durability.cc', 'migration/client_fops.h', 'layout/hash.cc', 'directory/heal.cc', 'layout/layout.cc',
  'migration/migrator.cc', 'namespace/last_copy.cc', 'namespace/link.cc', 'namespace/lock_set.cc', 'namespace/lookup.cc', 'namespace/create.cc', 'migration/small_files.cc', 'migration/hard_links.cc',
  'migration/special_files.cc', 'migration/duplicates.cc', 'migration/steps.cc', 'layout/name_rules.cc', 'directory/orphaned_copies.cc', 'directory/readdir.cc', 'rebalance/rebalance.cc',
  'rebalance/decommission.cc', 'rebalance/node_job.cc', 'namespace/remove.cc', 'namespace/rename.cc',
  'namespace/rename_directory.cc', 'namespace/reply_evaluator.cc', 'namespace/linkto_repair.cc', 'single_subvolume.cc', 'layout/space.cc', 'directory/subdirectories.cc', 'virtual_xattrs.cc')
# Meson 1.0 gives the tests one object too many where the number of sources is a multiple of unity_size.
distribute_module = shared_module('distribute', distribute_sources, 'module.cc', name_prefix: '',
  dependencies: core_dep, override_options: jumbo + ['unity_size=7'], cpp_args: xlator_cpp_args,
  link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'cluster')
