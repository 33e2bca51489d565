worm_module = shared_module('worm', 'retention.cc', 'worm.cc', override_options: jumbo, name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
