span_module = shared_module('span', 'span.cc', name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: off_data_path,
  install: true, install_dir: xlator_dir / 'debug')
