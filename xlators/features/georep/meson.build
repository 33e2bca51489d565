georep_deps = [core_dep, journal_reader_dep, dependency('libcrypto')]
georep_lib = static_library('georep', files('backlog.cc', 'copier.cc', 'home.cc', 'names.cc', 'site.cc'),
  dependencies: georep_deps, cpp_args: xlator_cpp_args, override_options: jumbo)
foreach module, source : {'georep': 'worker.cc', 'georep-receiver': 'receiver.cc'}
  shared_module(module, source, link_with: georep_lib, name_prefix: '', dependencies: georep_deps,
    cpp_args: xlator_cpp_args, link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'features')
endforeach
