sequential_read_module = shared_module('sequential-read', files('sequential_read.cc', 'stream.cc'), name_prefix: '',
  dependencies: [core_dep], cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'performance')
