shared_module('recycle', files('bin.cc', 'directories.cc', 'expiry.cc', 'expiry_for_space.cc', 'paths.cc', 'recycle.cc',
    'subvolumes.cc') + permissions_sources, name_prefix: '',
  dependencies: recycle_protocol_dep, cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'features')
