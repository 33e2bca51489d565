client_delegations_module = shared_module('delegations',
  files('activity.cc', 'answers.cc', 'cache.cc', 'change_log.cc', 'deferred_opens.cc', 'delegations.cc', 'directories.cc',
    'fetcher.cc', 'known_xattrs.cc', 'leases.cc', 'local_changes.cc', 'name_series.cc', 'own_change.cc', 'prefetcher.cc', 'record.cc',
    'brick_sets.cc', 'successor.cc') + permissions_sources, name_prefix: '',
  dependencies: [core_dep],
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'performance')
