quick_read_sources = files('quick_read.cc', 'contents.cc')
quick_read_module = shared_module('quick-read', quick_read_sources, name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'performance')
