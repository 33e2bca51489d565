name_records_module = shared_module('name-records', 'coverage.cc', 'local_names.cc', 'name_records.cc',
  'record_log.cc', 'record_table.cc', name_prefix: '', dependencies: [core_dep, isal_dep],
  override_options: simulated, cpp_args: xlator_cpp_args + simulated_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
