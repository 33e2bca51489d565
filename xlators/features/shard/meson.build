shard_sources = files('attributes.cc', 'data.cc', 'format.cc', 'locations.cc', 'names.cc', 'removals.cc', 'shard.cc',
  'size_keeper.cc', 'space.cc', 'store.cc', 'sync.cc', 'module.cc', 'copy_range.cc')
shard_check_lib = static_library('shard-check', 'check.cc', dependencies: check_protocol_dep,
  cpp_args: xlator_cpp_args, override_options: off_data_path)
shard_lib = static_library('shard', shard_sources, link_with: shard_check_lib, include_directories: root_inc,
  dependencies: core_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('shard', link_whole: shard_lib, name_prefix: '', include_directories: root_inc,
  dependencies: core_dep, cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
