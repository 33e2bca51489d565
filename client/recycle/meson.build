executable('gluster-recycle', 'contents.cc', 'main.cc', 'restore.cc', 'selection.cc', 'system.cc', places_h, cpp_args: pic_args,
  dependencies: recycle_protocol_dep, override_options: off_data_path,
  install: true, install_rpath: get_option('prefix') / get_option('libdir'))
