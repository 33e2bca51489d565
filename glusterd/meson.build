nlohmann_json_dep = dependency('nlohmann_json')
cli11_dep = dependency('CLI11')

# What the gluster command says, and what it hears.
cli_protocol_lib = static_library('ashlar-cli-protocol', 'cli_protocol.cc',
  dependencies: [core_dep, nlohmann_json_dep])
cli_protocol_dep = declare_dependency(link_with: cli_protocol_lib, dependencies: [core_dep, nlohmann_json_dep])

# The configuration: no process, no connection.
glusterd_sources = files(
  'apply_bricks.cc', 'apply_checks.cc', 'apply_options.cc', 'apply_volume.cc', 'checksum.cc',
  'file_ops.cc', 'key_values.cc', 'state.cc', 'store.cc', 'store_load.cc', 'volfile_set.cc', 'volume_text.cc',
  'state_text.cc', 'pool/contact.cc', 'pool/machine.cc',
  'raft/codec.cc', 'raft/journal.cc', 'raft/raft.cc', 'raft/raft_leader.cc',
  'store_export.cc',
)
glusterd_deps = [cli_protocol_dep, core_dep, volfiles_dep, fmt_dep, nlohmann_json_dep]
glusterd_lib = static_library('ashlar-glusterd', glusterd_sources,
  override_options: unhurried,
  include_directories: root_inc,
  dependencies: glusterd_deps)
glusterd_dep = declare_dependency(link_with: glusterd_lib, include_directories: root_inc,
  dependencies: glusterd_deps)

# The daemon without main(), for the tests.
glusterd_daemon_lib = static_library('ashlar-glusterd-daemon',
  'brick_directory.cc', 'brick_process.cc', 'bricks.cc', 'cli_server.cc', 'cluster.cc',
  'creation_journal.cc', 'fields.cc', 'get_state.cc',
  'glusterd.cc', 'graph_check.cc', 'handshake_program.cc', 'history.cc', 'hooks.cc',
  'listener.cc', 'new_bricks.cc', 'new_copies.cc', 'operation_table.cc', 'peer.cc', 'portmap.cc', 'portmap_program.cc',
  'bricks_pool.cc', 'client_kinds.cc', 'errands.cc', 'frames.cc', 'second_look.cc', 'spread.cc',
  'pool/consent.cc', 'pool/links.cc', 'pool/pool.cc', 'pool/pool_joining.cc', 'pool/pool_server.cc',
  'pool/replication.cc', 'process.cc', 'node_state.cc', 'rebalance.cc', 'volume_rebalance.cc',
  'self_heal.cc', 'service_process.cc', 'settings.cc', 'system.cc', 'this_node.cc', 'volume_bricks.cc', 'volume_create.cc', 'volume_get.cc', 'volume_heal.cc',
  'volume_life.cc', 'volume_option.cc', 'volume_profile.cc', 'volume_status.cc',
  'volume_upkeep.cc', 'volume_view.cc',
  'export.cc', 'server_quorum.cc',
  'monitor/disk_watch.cc', 'monitor/http_server.cc', 'monitor/metrics_text.cc', 'monitor/monitor.cc',
  'monitor/node_facts.cc',
  'doctor/check_bricks.cc', 'doctor/check_certificates.cc', 'doctor/check_names.cc', 'doctor/check_peers.cc',
  'doctor/check_ports.cc', 'doctor/check_space.cc', 'doctor/doctor.cc',
  'rebalance_process.cc', 'rebalance_shares.cc', 'rebalance_task.cc',
  override_options: unhurried,
  cpp_args: [
    '-DASHLAR_VERSION="@0@"'.format(meson.project_version()),
    '-DASHLAR_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir')),
    '-DASHLAR_GROUPS_DIR="@0@"'.format(get_option('prefix') / get_option('datadir') / 'ashlar' / 'groups'),
    '-DASHLAR_XLATOR_DIR="@0@"'.format(get_option('prefix') / xlator_dir),
  ],
  dependencies: [glusterd_dep, rpc_dep, cli11_dep, dependency('openssl', version: '>=3.0')])
glusterd_daemon_dep = declare_dependency(link_with: glusterd_daemon_lib,
  dependencies: [glusterd_dep, rpc_dep])

executable('glusterd', 'main.cc', dependencies: glusterd_daemon_dep, cpp_args: pic_args,
  install: true, install_dir: get_option('sbindir'),
  install_rpath: get_option('prefix') / get_option('libdir'))

# Sets of options for `volume set V group NAME` (spec/glusterd.md §8); an operator's file of the same
# name in glusterd's working directory comes first.
install_data(
  'groups/db-workload', 'groups/distributed-virt', 'groups/gluster-block', 'groups/metadata-cache',
  'groups/nl-cache', 'groups/samba', 'groups/virt',
  install_dir: get_option('datadir') / 'ashlar' / 'groups')

configure_file(input: 'glusterd.service.in', output: 'glusterd.service',
  configuration: {'SBIN_DIR': get_option('prefix') / get_option('sbindir')},
  install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
libexec_dir = get_option('prefix') / get_option('libexecdir') / 'ashlar'
configure_file(input: 'glusterfsd.service.in', output: 'glusterfsd.service',
  configuration: {'LIBEXEC_DIR': libexec_dir},
  install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
install_data('stop-bricks', install_dir: libexec_dir, install_mode: 'rwxr-xr-x')
