distribute_sources = files('directory.cc', 'distribute.cc', 'durability.cc', 'file_fops.cc', 'hash.cc', 'heal.cc', 'layout.cc',
  'file_mover.cc', 'last_copy.cc', 'link.cc', 'lock_set.cc', 'lookup.cc', 'make.cc', 'move_at_once.cc', 'move_names.cc',
  'move_special.cc', 'move_twins.cc', 'moving.cc', 'name_rules.cc', 'outlived.cc', 'readdir.cc', 'rebalance.cc',
  'rebalance_leaving.cc', 'rebalance_share.cc', 'remove.cc', 'rename.cc',
  'rename_directory.cc', 'replaced.cc', 'settle.cc', 'single.cc', 'space.cc', 'subdirectories.cc', 'xattr.cc')
# Meson 1.0 gives the tests one object too many where the number of sources is a multiple of unity_size.
distribute_module = shared_module('distribute', distribute_sources, 'module.cc', name_prefix: '',
  dependencies: core_dep, override_options: jumbo + ['unity_size=7'], cpp_args: xlator_cpp_args,
  link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'cluster')
