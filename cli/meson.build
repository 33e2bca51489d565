libxml2_dep = dependency('libxml-2.0')
libedit_dep = dependency('libedit')

command_table = custom_target('command table',
  input: ['make_command_table.py', 'commands.toml'],
  output: ['command_patterns.inc', 'command_help.inc'],
  command: [python, '@INPUT@', '@OUTPUT@'])

configure_file(output: 'libexec_dir.h', configuration: {
  'ASHLAR_LIBEXEC_DIR': '"@0@"'.format(get_option('prefix') / get_option('libexecdir') / 'ashlar')})

cli_sources = files(
  'connection.cc', 'events_api.cc', 'options.cc', 'program.cc',
  'commands/arguments.cc', 'commands/doctor.cc', 'commands/global.cc', 'commands/heal.cc', 'commands/help.cc',
  'commands/check_classic.cc', 'commands/snapshot_diff.cc',
  'commands/health.cc', 'render/health.cc',
  'commands/peer_settings.cc', 'commands/volume_spare.cc',
  'commands/peer.cc', 'commands/snapshot.cc', 'commands/system.cc', 'commands/volume_bricks.cc',
  'commands/volume_create.cc', 'commands/volume_features.cc', 'commands/volume_lifecycle.cc',
  'commands/volume_maintenance.cc', 'commands/volume_options.cc', 'commands/volume_profile.cc',
  'commands/volume_view.cc',
  'commands/volume_audit.cc', 'commands/volume_bitrot.cc',
  'commands/volume_quota.cc', 'render/quota.cc',
  'commands/volume_qos.cc', 'render/heal_progress.cc',
  'render/georep.cc',
  'render/heal.cc', 'render/json.cc', 'render/profile.cc', 'render/rebalance.cc', 'render/show.cc',
  'commands/snapshot_config.cc', 'render/snapshot.cc',
  'render/text_info.cc', 'render/text_node.cc', 'render/text_status.cc', 'render/top.cc', 'render/xml.cc',
  'render/xml_info.cc', 'render/xml_status.cc',
  'shell/console.cc', 'shell/editor.cc', 'shell/session.cc', 'shell/words.cc',
  'commands/retention.cc', 'commands/services/volume_s3.cc', 'commands/services/key_pair.cc',
  'commands/services/volume_provisioner.cc',
  'commands/services/credentials.cc',
  'commands/programs.cc', 'commands/volume_check.cc',
  'commands/volume_class.cc',
  'commands/services/console.cc', 'render/document.cc',
  'commands/peer_ok_to_stop.cc', 'commands/services/volume_salvage.cc',
)
cli_deps = [cli_protocol_dep, volfiles_dep, libxml2_dep, libedit_dep, fmt_dep]
cli_lib = static_library('ashlar-cli', cli_sources, command_table,
  override_options: off_data_path,
  include_directories: root_inc,
  dependencies: cli_deps,
  cpp_args: ['-DASHLAR_VERSION="@0@"'.format(meson.project_version())])
cli_dep = declare_dependency(link_with: cli_lib, include_directories: root_inc,
  dependencies: cli_deps)

executable('gluster', 'main.cc',
  dependencies: cli_dep, cpp_args: pic_args,
  install: true,
  install_dir: get_option('sbindir'),
  install_rpath: get_option('prefix') / get_option('libdir'))
install_symlink('gluster-eventsapi', pointing_to: 'gluster', install_dir: get_option('sbindir'))
install_data('gluster-eventsapi.bash', rename: 'gluster-eventsapi',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
install_data('gluster.bash', rename: 'gluster',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
