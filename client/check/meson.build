# The volume check, which the simulator runs too, and the program behind `gluster volume check`.
check_lib = static_library('ashlar-check', 'check.cc', 'nameless.cc', 'resolver.cc', 'stripe_pieces.cc', 'volume.cc',
  override_options: off_data_path, dependencies: check_protocol_dep)
check_dep = declare_dependency(link_with: check_lib, dependencies: check_protocol_dep)
executable('check', 'main.cc', link_with: journal_tools_lib, dependencies: [check_dep, journal_tools_deps, json_bytes_dep],
  cpp_args: pic_args, override_options: off_data_path, install: true, install_dir: get_option('libexecdir') / 'ashlar',
  install_rpath: get_option('prefix') / get_option('libdir'))
