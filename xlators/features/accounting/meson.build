accounting_lib = static_library('accounting',
  files('accounting.cc', 'brick_quota.cc', 'count.cc', 'enforcer.cc', 'ledger.cc', 'names.cc', 'objects.cc',
    'state_file.cc', 'tracker.cc', 'ledger_links.cc', 'holes.cc', 'kept_files.cc'),
  dependencies: [quota_protocol_dep, recycle_protocol_dep], cpp_args: xlator_cpp_args, override_options: jumbo)
accounting_module = shared_module('accounting', link_whole: accounting_lib, name_prefix: '',
  dependencies: [quota_protocol_dep, recycle_protocol_dep], cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
