index_sources = files(
  'deferred_entries.cc', 'index.cc', 'index_store.cc', 'recovery.cc', 'recovery_file.cc',
  'virtual_directories.cc', 'held_locks.cc', 'damage.cc', 'late_marks.cc', 'peer_counts.cc',
  'survivals.cc') + changed_objects_sources
index_module = shared_module('index', index_sources, name_prefix: '', dependencies: [core_dep],
  override_options: simulated, cpp_args: xlator_cpp_args + simulated_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
