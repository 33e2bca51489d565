changelog_module = shared_module('changelog', 'changelog.cc', 'segments.cc', 'writer.cc', changed_objects_sources,
  name_prefix: '', dependencies: [journal_reader_dep, isal_dep],
  override_options: jumbo, cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'features')
