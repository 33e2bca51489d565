executable('heal-path', 'main.cc', link_with: journal_tools_lib, dependencies: journal_tools_deps,
  cpp_args: pic_args, override_options: off_data_path, install: true, install_dir: get_option('libexecdir') / 'ashlar',
  install_rpath: get_option('prefix') / get_option('libdir'))
