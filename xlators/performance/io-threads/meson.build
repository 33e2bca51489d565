io_threads_sources = files('io_threads.cc', 'fair_gate.cc')
io_threads_module = shared_module('io-threads', io_threads_sources, name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'performance')
