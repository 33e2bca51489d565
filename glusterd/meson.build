cli11_dep = dependency('CLI11')

# The configuration: no process, no connection.
glusterd_sources = files(
  'state/apply_bricks.cc', 'state/apply_checks.cc', 'state/apply_options.cc', 'state/apply_volume.cc', 'store/checksum.cc',
  'store/file_ops.cc', 'store/key_values.cc', 'state/state.cc', 'store/store.cc', 'store/store_load.cc', 'store/volfile_set.cc', 'store/volume_text.cc',
  'state/state_text.cc', 'pool/contact.cc', 'pool/machine.cc',
  'raft/codec.cc', 'raft/journal.cc', 'raft/raft.cc', 'raft/raft_leader.cc',
  'store/store_export.cc',
)
glusterd_deps = [cli_protocol_dep, core_dep, volfiles_dep, fmt_dep, nlohmann_json_dep]
glusterd_lib = static_library('ashlar-glusterd', glusterd_sources,
  override_options: off_data_path,
  include_directories: root_inc,
  dependencies: glusterd_deps)
glusterd_dep = declare_dependency(link_with: glusterd_lib, include_directories: root_inc,
  dependencies: glusterd_deps)

# The daemon without main(), for the tests.
glusterd_daemon_lib = static_library('ashlar-glusterd-daemon',
  'services/brick_directory.cc', 'services/brick_process.cc', 'services/bricks.cc', 'server/cli_server.cc', 'cluster.cc',
  'store/creation_journal.cc', 'commands/fields.cc', 'commands/get_state.cc',
  'glusterd.cc', 'commands/graph_check.cc', 'server/handshake_program.cc', 'store/history.cc', 'commands/hooks.cc',
  'server/listener.cc', 'commands/new_bricks.cc', 'commands/new_replicas.cc', 'commands/operation_table.cc', 'commands/peer.cc', 'services/portmap.cc', 'server/portmap_program.cc',
  'services/bricks_pool.cc', 'server/client_kinds.cc', 'commands/remote_brick_ops.cc', 'server/frames.cc', 'commands/orphan_rollback.cc', 'commands/forwarding.cc',
  'pool/consent.cc', 'pool/links.cc', 'pool/pool.cc', 'pool/pool_joining.cc', 'pool/pool_server.cc',
  'pool/replication.cc', 'services/process.cc', 'store/node_state.cc', 'rebalance/rebalance.cc', 'commands/volume_rebalance.cc',
  'services/self_heal.cc', 'services/service_process.cc', 'settings.cc', 'commands/system.cc', 'this_node.cc', 'commands/volume_bricks.cc', 'commands/volume_create.cc', 'commands/volume_get.cc', 'commands/volume_heal.cc',
  'commands/volume_life.cc', 'commands/volume_option.cc', 'commands/volume_profile.cc', 'commands/volume_status.cc',
  'commands/volume_upkeep.cc', 'commands/volume_view.cc',
  'commands/export.cc', 'services/server_quorum.cc',
  'monitor/disk_watch.cc', 'monitor/http_server.cc', 'monitor/metrics_text.cc', 'monitor/monitor.cc',
  'monitor/node_facts.cc',
  'doctor/check_bricks.cc', 'doctor/check_certificates.cc', 'doctor/check_names.cc', 'doctor/check_peers.cc',
  'doctor/check_ports.cc', 'doctor/check_space.cc', 'doctor/doctor.cc',
  'rebalance/process.cc', 'rebalance/node_jobs.cc', 'rebalance/task.cc',
  override_options: off_data_path,
  cpp_args: [
    '-DASHLAR_VERSION="@0@"'.format(meson.project_version()),
    '-DASHLAR_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir')),
    '-DASHLAR_GROUPS_DIR="@0@"'.format(get_option('prefix') / get_option('datadir') / 'ashlar' / 'groups'),
    '-DASHLAR_XLATOR_DIR="@0@"'.format(get_option('prefix') / xlator_dir),
  ],
  dependencies: [glusterd_dep, rpc_dep, cli11_dep, dependency('openssl', version: '>=3.0')])
glusterd_daemon_dep = declare_dependency(link_with: glusterd_daemon_lib,
  dependencies: [glusterd_dep, rpc_dep])

executable('glusterd', 'main.cc', dependencies: glusterd_daemon_dep, cpp_args: pic_args, override_options: off_data_path,
  install: true, install_dir: get_option('sbindir'),
  install_rpath: get_option('prefix') / get_option('libdir'))

# Sets of options for `volume set V group NAME` (spec/glusterd.md §8); an operator's file of the same
# name in glusterd's working directory comes first.
install_data(
  'groups/db-workload', 'groups/distributed-virt', 'groups/gluster-block', 'groups/metadata-cache',
  'groups/nl-cache', 'groups/samba', 'groups/virt',
  install_dir: get_option('datadir') / 'ashlar' / 'groups')

configure_file(input: 'systemd/glusterd.service.in', output: 'glusterd.service',
  configuration: {'SBIN_DIR': get_option('prefix') / get_option('sbindir')},
  install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
libexec_dir = get_option('prefix') / get_option('libexecdir') / 'ashlar'
configure_file(input: 'systemd/glusterfsd.service.in', output: 'glusterfsd.service',
  configuration: {'LIBEXEC_DIR': libexec_dir},
  install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
install_data('systemd/stop-bricks', install_dir: libexec_dir, install_mode: 'rwxr-xr-x')
