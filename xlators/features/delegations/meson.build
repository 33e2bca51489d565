brick_delegations_module = shared_module('delegations',
  files('delegations.cc', 'inspector.cc', 'lease_file.cc', 'table.cc', 'xattr_replies.cc'), name_prefix: '',
  dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'features')
