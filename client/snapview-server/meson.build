# A translator, but one that is itself a client of the snapshots.
shared_module('snapview-server', 'snapshot_client.cc', 'snapview_server.cc', places_h, name_prefix: '',
  dependencies: volfile_source_dep, cpp_args: xlator_cpp_args, link_args: xlator_link_args, override_options: jumbo,
  install: true, install_dir: xlator_dir / 'features')
