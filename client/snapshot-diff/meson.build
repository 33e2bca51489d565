executable('snapshot-diff', 'main.cc', cpp_args: pic_args, override_options: off_data_path,
  dependencies: [own_gfapi_dep, core_dep, json_bytes_dep],
  install: true, install_dir: get_option('libexecdir') / 'ashlar',
  install_rpath: get_option('prefix') / get_option('libdir'))
