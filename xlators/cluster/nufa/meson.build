shared_module('nufa', '../distribute/nufa_module.cc', link_whole: distribute_lib, name_prefix: '', dependencies: core_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'cluster')
