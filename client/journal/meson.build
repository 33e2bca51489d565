# glusterfind, and the program behind `gluster volume audit`.
journal_tools_deps = [volfile_source_dep, journal_reader_dep]
journal_tools_lib = static_library('ashlar-journal-tools', 'audit_trail.cc', 'change_list.cc', 'connection.cc',
  'find_arguments.cc', 'session.cc', 'volume_tree.cc', places_h,
  override_options: off_data_path, dependencies: journal_tools_deps)
executable('glusterfind', 'glusterfind.cc', places_h, link_with: journal_tools_lib, dependencies: journal_tools_deps,
  cpp_args: pic_args + ['-DASHLAR_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir'))],
  override_options: off_data_path, install: true, install_rpath: get_option('prefix') / get_option('libdir'))
executable('audit', 'audit.cc', link_with: journal_tools_lib, dependencies: [journal_tools_deps, json_bytes_dep],
  cpp_args: pic_args, override_options: off_data_path,
  install: true, install_dir: get_option('libexecdir') / 'ashlar', install_rpath: get_option('prefix') / get_option('libdir'))
