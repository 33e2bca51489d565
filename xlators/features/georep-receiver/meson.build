# The loader looks for a module in the build folder of its name.
shared_module('georep-receiver', '../georep/receiver.cc', link_with: georep_lib, name_prefix: '', dependencies: georep_deps,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'features')
