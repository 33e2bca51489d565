stripe_sources = files('data.cc', 'layout.cc', 'layout_xattrs.cc', 'names.cc', 'repair.cc', 'seek.cc', 'stripe.cc',
  'module.cc')
stripe_lib = static_library('stripe', stripe_sources, link_with: cluster_common_lib,
  dependencies: rpc_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('stripe', link_whole: stripe_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'cluster')
