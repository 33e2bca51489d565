write_behind_sources = files('write_behind.cc', 'write_queue.cc')
write_behind_module = shared_module('write-behind', write_behind_sources, name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'performance')
