io_stats_sources = files('io_stats.cc', 'tally.cc', 'traffic_meter.cc')
io_stats_module = shared_module('io-stats', io_stats_sources, name_prefix: '', dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'debug')
