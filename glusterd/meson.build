cli11_dep = dependency('CLI11')

# The configuration, its files and the Raft core. This library starts no process and opens no connection.
glusterd_sources = files(
  'state/apply_bricks.cc', 'state/apply_checks.cc', 'state/apply_options.cc', 'state/apply_volume.cc',
  'state/apply_georep.cc', 'store/georep_file.cc',
  'state/apply_bitrot.cc', 'state/apply_qos.cc', 'state/apply_s3.cc', 'state/apply_inherited.cc',
  'state/apply_events.cc', 'state/apply_nodes.cc', 'state/apply_spares.cc', 'store/store_settings.cc',
  'state/key_values.cc', 'state/pool_version.cc', 'state/state.cc', 'state/state_text.cc',
  'state/apply_quota.cc', 'store/quota_file.cc', 'quota/classic.cc', 'quota/survey.cc',
  'store/checksum.cc', 'store/file_ops.cc', 'store/store.cc', 'store/store_export.cc', 'store/store_load.cc',
  'store/snapshot_records.cc',
  'state/apply_snapshot.cc', 'state/snapshot.cc', 'state/snapshot_retention.cc',
  'store/volfile_set.cc', 'store/volume_text.cc',
  'raft/codec.cc', 'raft/journal.cc', 'raft/raft.cc', 'raft/raft_leader.cc',
  'pool/contact.cc', 'pool/state_machine.cc',
  'state/snapshot_bricks.cc', 'state/snapshot_options.cc',
  'state/apply_provisioners.cc',
  'state/classes/apply_classes.cc',
  'state/apply_console.cc',
  'state/size/state_size.cc', 'store/catalog_files.cc',
  'state/access/apply_access.cc',
)
glusterd_deps = [class_protocol_dep, cli_protocol_dep, core_dep, quota_protocol_dep, s3_protocol_dep, volfiles_dep, fmt_dep,
  nlohmann_json_dep]
glusterd_lib = static_library('ashlar-glusterd', glusterd_sources,
  override_options: off_data_path,
  include_directories: root_inc,
  dependencies: glusterd_deps)
glusterd_dep = declare_dependency(link_with: glusterd_lib, include_directories: root_inc,
  dependencies: glusterd_deps)

# The daemon without main(), for the tests.
glusterd_daemon_lib = static_library('ashlar-glusterd-daemon',
  'features.cc', 'glusterd.cc', 'settings.cc', 'this_node.cc',
  'store/cluster.cc', 'store/history.cc',
  'pool/consensus.cc', 'pool/frames.cc', 'pool/join_token.cc', 'pool/links.cc', 'pool/pool.cc', 'pool/pool_joining.cc',
  'pool/pool_replacing.cc', 'pool/pool_server.cc',
  'events/http_client.cc', 'events/outbox.cc', 'events/process_events.cc', 'events/report_program.cc',
  'events/trace_formats.cc', 'events/webhooks.cc',
  'services/brick_directory.cc', 'services/brick_process.cc', 'services/bricks.cc', 'services/bricks_pool.cc',
  'services/copy_reader.cc', 'services/creation_journal.cc', 'services/disk_encryption.cc', 'services/disk_watch.cc',
  'services/recovery/exit_watch.cc',
  'services/handshake_program.cc', 'services/hooks.cc', 'services/portmap.cc', 'services/portmap_program.cc',
  'services/process.cc', 'services/process_supervisor.cc', 'services/self_heal.cc', 'services/server_quorum.cc',
  'services/service_process.cc', 'services/volume_daemons.cc',
  'rebalance/class_runs.cc', 'rebalance/node_jobs.cc', 'rebalance/node_state.cc', 'rebalance/process.cc',
  'rebalance/rebalance.cc', 'rebalance/task.cc',
  'report/metrics_text.cc',
  'commands/checks/brick_names.cc', 'commands/checks/brick_rules.cc', 'commands/checks/encryption.cc',
  'commands/checks/failure_domains.cc', 'commands/checks/graph_check.cc', 'commands/checks/option_rules.cc',
  'commands/checks/taken_names.cc', 'commands/client_kinds.cc', 'commands/fields.cc', 'commands/forwarding.cc',
  'commands/new_bricks.cc', 'commands/new_replicas.cc', 'commands/orphan_rollback.cc', 'commands/remote_brick_ops.cc',
  'commands/reporting.cc', 'commands/services.cc',
  'heal/deleted_files.cc',
  'heal/giving_up.cc', 'heal/progress.cc', 'heal/report.cc', 'heal/set_survey.cc', 'heal/volume_heal.cc',
  'bitrot/report.cc', 'bitrot/volume_bitrot.cc',
  'journal/report.cc',
  'profile/report.cc', 'profile/volume_profile.cc',
  'recycle/daemon.cc', 'recycle/report.cc',
  'quota/quotas.cc', 'quota/report.cc', 'quota/soft_limit_alerts.cc', 'quota/successors.cc', 'quota/volume_quota.cc',
  'snapshots/alignment.cc', 'snapshots/brick_copies.cc', 'snapshots/brick_work.cc', 'snapshots/capture_events.cc',
  'snapshots/captures.cc', 'snapshots/commands/change.cc', 'snapshots/commands/config.cc', 'snapshots/commands/view.cc',
  'snapshots/nodes.cc', 'snapshots/processes.cc', 'snapshots/report.cc', 'snapshots/snapshot_daemon.cc',
  'snapshots/snapshots.cc',
  'georep/commands.cc', 'georep/config.cc', 'georep/losses.cc', 'georep/receiver_calls.cc', 'georep/report.cc',
  'georep/status.cc', 'georep/supervisor.cc',
  's3/gateway.cc', 's3/report.cc', 's3/volume_s3.cc',
  'qos/report.cc', 'qos/volume_qos.cc',
  'spares/node_questions.cc', 'spares/report.cc', 'spares/safety.cc', 'spares/spare_commands.cc', 'spares/spares.cc',
  'notifications/command_events.cc', 'notifications/event_commands.cc', 'notifications/report.cc',
  'notifications/state_events.cc',
  'monitor/heal_backlog.cc', 'monitor/http_message.cc', 'monitor/http_server.cc', 'monitor/monitor.cc',
  'monitor/node_metrics.cc', 'monitor/traffic_metrics.cc',
  'doctor/check_bricks.cc', 'doctor/check_certificates.cc', 'doctor/check_classic.cc', 'doctor/check_encryption.cc',
  'doctor/check_inherited.cc', 'doctor/check_migrations.cc', 'doctor/check_names.cc', 'doctor/check_peers.cc',
  'doctor/check_placement.cc', 'doctor/check_ports.cc', 'doctor/check_space.cc', 'doctor/doctor.cc',
  'doctor/check_file_system.cc',
  'health/activity.cc', 'health/doctor_command.cc', 'health/health.cc', 'health/load.cc', 'health/load_history.cc',
  'health/mute_commands.cc', 'health/node_report.cc', 'health/pool_report.cc', 'health/report_metrics.cc',
  'health/silences.cc', 'health/volume_health.cc',
  'classes/report.cc', 'classes/volume_class.cc',
  'handlers/export.cc', 'handlers/forced_removal.cc', 'handlers/get_state.cc', 'handlers/peer.cc',
  'handlers/peer_settings.cc', 'handlers/shared_storage.cc', 'handlers/system.cc', 'handlers/volume_bricks.cc',
  'handlers/volume_allow.cc',
  'handlers/volume_create.cc', 'handlers/volume_get.cc', 'handlers/volume_info.cc', 'handlers/volume_lifecycle.cc',
  'handlers/volume_maintenance.cc', 'handlers/volume_option.cc', 'handlers/volume_provisioner.cc',
  'handlers/volume_rebalance.cc', 'handlers/volume_status.cc',
  'server/cli_server.cc', 'server/exclusion_notes.cc', 'server/listener.cc', 'server/provisioner_server.cc',
  'console/access.cc', 'console/actions.cc', 'console/commands.cc', 'console/console.cc', 'console/details.cc',
  'console/listener.cc', 'health/lagging_bricks.cc',
  'health/ok_to_stop.cc', 'health/stop_verdict.cc', 'health/thin_arbiter.cc', 'health/atomic_names.cc',
  'pool/channels.cc', 'commands/checks/existing_files.cc', 'handlers/peer_rename.cc',
  'salvage/rolled_back.cc', 'salvage/volume_salvage.cc',
  'credentials/commands.cc', 'credentials/nfs_clients.cc',
  'credentials/refused_hosts.cc', 'credentials/report.cc', 'credentials/survey.cc', 'server/guarded_program.cc',
  'services/recovery/former_brick.cc', 'container.cc',
  'services/network/host_access.cc', 'services/pool_access.cc',
  'services/network/brick_ports.cc', 'services/network/own_names.cc', 'services/witness/witnesses.cc',
  override_options: off_data_path,
  cpp_args: [
    '-DASHLAR_VERSION="@0@"'.format(meson.project_version()),
    '-DASHLAR_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir')),
    '-DASHLAR_GROUPS_DIR="@0@"'.format(get_option('prefix') / get_option('datadir') / 'ashlar' / 'groups'),
    '-DASHLAR_HOOKS_DIR="@0@"'.format(get_option('prefix') / get_option('libexecdir') / 'ashlar' / 'hooks'),
    '-DASHLAR_STOP_BRICKS="@0@"'.format(get_option('prefix') / get_option('libexecdir') / 'ashlar' / 'stop-bricks'),
    '-DASHLAR_XLATOR_DIR="@0@"'.format(get_option('prefix') / xlator_dir),
  ],
  dependencies: [glusterd_dep, rpc_dep, cli11_dep, dependency('openssl', version: '>=3.0'),
    dependency('libcurl', version: '>=7.74')])
glusterd_daemon_dep = declare_dependency(link_with: glusterd_daemon_lib,
  dependencies: [glusterd_dep, rpc_dep])

executable('glusterd', 'main.cc', dependencies: glusterd_daemon_dep, cpp_args: pic_args, override_options: off_data_path,
  install: true, install_dir: get_option('sbindir'),
  install_rpath: get_option('prefix') / get_option('libdir'))

foreach unit : ['glusterd.service', 'gluster-ta-volume.service']
  configure_file(input: 'systemd' / unit + '.in', output: unit,
    configuration: {'SBIN_DIR': get_option('prefix') / get_option('sbindir')},
    install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
endforeach
libexec_dir = get_option('prefix') / get_option('libexecdir') / 'ashlar'
configure_file(input: 'systemd/glusterfsd.service.in', output: 'glusterfsd.service',
  configuration: {'LIBEXEC_DIR': libexec_dir},
  install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
install_data('../volfiles/examples/thin-arbiter.vol', install_dir: get_option('datadir') / 'ashlar')
install_data('../deploy/check-upgrade', 'systemd/stop-bricks', install_dir: libexec_dir, install_mode: 'rwxr-xr-x')
install_subdir('console/web', install_dir: get_option('datadir') / 'ashlar' / 'console', strip_directory: true)
install_data('../examples/monitoring/alerts.yml', '../examples/monitoring/grafana.json',
  install_dir: get_option('datadir') / 'ashlar' / 'monitoring')
install_subdir('../examples/failover', install_dir: get_option('datadir') / 'ashlar')
install_data('hooks/samba', install_dir: libexec_dir / 'hooks', install_mode: 'rwxr-xr-x')
configure_file(input: 'hooks/mounts.in', output: 'mounts',
  configuration: {'SBIN_DIR': get_option('prefix') / get_option('sbindir'),
    'RUN_DIR': get_option('localstatedir') / 'run' / 'gluster'},
  install_dir: libexec_dir / 'hooks', install_mode: 'rwxr-xr-x')
configure_file(input: 'hooks/ganesha.in', output: 'ganesha',
  configuration: {'RUN_DIR': get_option('localstatedir') / 'run' / 'gluster'},
  install_dir: libexec_dir / 'hooks', install_mode: 'rwxr-xr-x')
install_data('firewalld/glusterfs.xml', install_dir: get_option('datadir') / 'ashlar' / 'firewalld')
