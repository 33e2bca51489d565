open_behind_sources = files('open_behind.cc', 'late_open.cc')
open_behind_module = shared_module('open-behind', open_behind_sources, name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'performance')
