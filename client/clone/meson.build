executable('gluster-clone', 'main.cc', places_h, cpp_args: pic_args, override_options: off_data_path,
  dependencies: [core_dep, json_bytes_dep],
  install: true, install_rpath: get_option('prefix') / get_option('libdir'))
