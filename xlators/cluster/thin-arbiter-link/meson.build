shared_module('thin-arbiter-link', 'link.cc', name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'cluster')
