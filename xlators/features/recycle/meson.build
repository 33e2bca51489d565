shared_module('recycle', 'bin.cc', 'expiry.cc', 'recycle.cc', name_prefix: '',
  dependencies: recycle_protocol_dep, cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'features')
