libxml2_dep = dependency('libxml-2.0')
libedit_dep = dependency('libedit')

cli_sources = files(
  'commands/arguments.cc', 'connection.cc', 'shell/console.cc', 'shell/editor.cc', 'commands/global.cc', 'commands/heal.cc', 'commands/help.cc', 'options.cc',
  'commands/peer.cc', 'program.cc', 'render/heal.cc', 'render/profile.cc', 'render/rebalance.cc', 'render/text_info.cc',
  'render/text_node.cc', 'render/text_status.cc', 'render/top.cc', 'render/xml_info.cc', 'render/xml_status.cc',
  'shell/session.cc', 'render/show.cc', 'commands/snapshot.cc', 'commands/system.cc', 'commands/volume_bricks.cc', 'commands/volume_create.cc',
  'commands/volume_features.cc', 'commands/volume_life.cc', 'commands/volume_options.cc', 'commands/volume_profile.cc',
  'commands/volume_upkeep.cc', 'commands/volume_view.cc', 'shell/words.cc', 'render/xml.cc',
  'commands/doctor.cc', 'render/json.cc',
)
cli_deps = [cli_protocol_dep, libxml2_dep, libedit_dep, fmt_dep]
cli_lib = static_library('ashlar-cli', cli_sources,
  override_options: off_data_path,
  include_directories: root_inc,
  dependencies: cli_deps,
  cpp_args: ['-DASHLAR_VERSION="@0@"'.format(meson.project_version())])
cli_dep = declare_dependency(link_with: cli_lib, include_directories: root_inc,
  dependencies: cli_deps)

executable('gluster', 'main.cc',
  dependencies: cli_dep, cpp_args: pic_args, override_options: off_data_path,
  install: true,
  install_dir: get_option('sbindir'),
  install_rpath: get_option('prefix') / get_option('libdir'))
install_data('gluster.bash', rename: 'gluster',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
