access_control_sources = files('access_control.cc', 'rules.cc') + permissions_sources
access_control_module = shared_module('access-control', access_control_sources, name_prefix: '',
  dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'features')
