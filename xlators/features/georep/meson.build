georep_deps = [core_dep, journal_reader_dep, dependency('libcrypto')]
georep_lib = static_library('georep', files('backlog.cc', 'copier.cc', 'home.cc', 'names.cc', 'site.cc',
  'flags.cc', 'objects.cc', 'salvage.cc', 'source.cc'),
  dependencies: georep_deps, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('georep', 'worker.cc', link_with: georep_lib, name_prefix: '', dependencies: georep_deps,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'features')
