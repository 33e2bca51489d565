// The protocol between the gluster command and glusterd: frames, envelopes and operation names.
//
// Both programs link it. docs/internals/cli-protocol.md lists every operation with its fields.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar::cli_protocol {

inline constexpr int version = 1;
inline constexpr std::string_view default_socket = "/var/run/glusterd.socket";
inline constexpr std::uint16_t management_port = 24007;
inline constexpr std::size_t frame_header_bytes = 4;
/// The longest message that either side accepts, in bytes, without its header.
inline constexpr std::size_t message_bytes_max = std::size_t{16} << 20;
/// The bounds of `volume top`: the length of a list, and the size of a throughput test.
inline constexpr std::int64_t top_list_count_max = 100;
inline constexpr std::int64_t top_throughput_bytes_max = std::int64_t{10} << 30;

/// GlusterFS's values of `op_errno`, above the range of errno. XML output shows them as opErrno.
namespace op_errno {
inline constexpr int internal = 30800;       ///< any error without a code of its own
inline constexpr int not_supported = 30801;  ///< known command that this glusterd cannot do
inline constexpr int another_transaction = 30802;
inline constexpr int brick_down = 30803;
inline constexpr int node_down = 30804;
inline constexpr int snapshot_limit = 30805;
inline constexpr int no_such_volume = 30806;
inline constexpr int no_such_snapshot = 30807;
inline constexpr int rebalance_running = 30808;
inline constexpr int volume_running = 30809;
inline constexpr int volume_not_running = 30810;
inline constexpr int volume_exists = 30811;
inline constexpr int snapshot_exists = 30812;
}  // namespace op_errno

/// The values of a request's "op".
namespace op {
inline constexpr std::string_view volume_create = "volume-create";
inline constexpr std::string_view volume_start = "volume-start";
inline constexpr std::string_view volume_stop = "volume-stop";
inline constexpr std::string_view volume_delete = "volume-delete";
inline constexpr std::string_view volume_info = "volume-info";
inline constexpr std::string_view volume_list = "volume-list";
inline constexpr std::string_view volume_status = "volume-status";
inline constexpr std::string_view volume_set = "volume-set";
inline constexpr std::string_view volume_set_help = "volume-set-help";
inline constexpr std::string_view option_group = "option-group";
inline constexpr std::string_view volume_get = "volume-get";
inline constexpr std::string_view volume_reset = "volume-reset";
inline constexpr std::string_view volume_statedump = "volume-statedump";
inline constexpr std::string_view volume_clear_locks = "volume-clear-locks";
inline constexpr std::string_view volume_profile = "volume-profile";
inline constexpr std::string_view volume_top = "volume-top";
inline constexpr std::string_view volume_log_rotate = "volume-log-rotate";
inline constexpr std::string_view volume_sync = "volume-sync";
inline constexpr std::string_view volume_barrier = "volume-barrier";
inline constexpr std::string_view volume_add_brick = "volume-add-brick";
inline constexpr std::string_view volume_remove_brick = "volume-remove-brick";
inline constexpr std::string_view volume_replace_brick = "volume-replace-brick";
inline constexpr std::string_view volume_reset_brick = "volume-reset-brick";
inline constexpr std::string_view volume_add_spare = "volume-add-spare";
inline constexpr std::string_view volume_remove_spare = "volume-remove-spare";
inline constexpr std::string_view volume_list_spares = "volume-list-spares";
inline constexpr std::string_view volume_use_spare = "volume-use-spare";
inline constexpr std::string_view volume_spare_node = "volume-spare-node";
inline constexpr std::string_view volume_rebalance = "volume-rebalance";
inline constexpr std::string_view volume_heal = "volume-heal";
inline constexpr std::string_view volume_heal_info = "volume-heal-info";
inline constexpr std::string_view volume_heal_progress = "volume-heal-progress";
inline constexpr std::string_view volume_add_class_bricks = "volume-add-class-bricks";
inline constexpr std::string_view volume_class = "volume-class";
inline constexpr std::string_view volume_class_list = "volume-class-list";
inline constexpr std::string_view volume_class_status = "volume-class-status";
inline constexpr std::string_view volume_qos = "volume-qos";
inline constexpr std::string_view volume_qos_list = "volume-qos-list";
inline constexpr std::string_view volume_qos_status = "volume-qos-status";
inline constexpr std::string_view volume_s3_enable = "volume-s3-enable";
inline constexpr std::string_view volume_s3_disable = "volume-s3-disable";
inline constexpr std::string_view volume_s3_status = "volume-s3-status";
inline constexpr std::string_view volume_s3_node = "volume-s3-node";
inline constexpr std::string_view volume_s3_add_key = "volume-s3-add-key";
inline constexpr std::string_view volume_s3_import_key = "volume-s3-import-key";
inline constexpr std::string_view volume_s3_remove_key = "volume-s3-remove-key";
inline constexpr std::string_view volume_s3_list_keys = "volume-s3-list-keys";
inline constexpr std::string_view volume_provisioner_add = "volume-provisioner-add";
inline constexpr std::string_view volume_provisioner_remove = "volume-provisioner-remove";
inline constexpr std::string_view volume_provisioner_list = "volume-provisioner-list";
inline constexpr std::string_view volume_quota = "volume-quota";
inline constexpr std::string_view volume_quota_list = "volume-quota-list";
inline constexpr std::string_view volume_inode_quota = "volume-inode-quota";
inline constexpr std::string_view volume_bitrot = "volume-bitrot";
inline constexpr std::string_view volume_scrub_status = "volume-scrub-status";
inline constexpr std::string_view volume_geo_replication = "volume-geo-replication";
inline constexpr std::string_view georep_config = "georep-config";
inline constexpr std::string_view georep_status = "georep-status";
inline constexpr std::string_view georep_workers = "georep-workers";
inline constexpr std::string_view snapshot_list = "snapshot-list";
inline constexpr std::string_view snapshot_delete = "snapshot-delete";
inline constexpr std::string_view snapshot_create = "snapshot-create";
inline constexpr std::string_view snapshot_clone = "snapshot-clone";
inline constexpr std::string_view snapshot_progress = "snapshot-progress";
inline constexpr std::string_view snapshot_activate = "snapshot-activate";
inline constexpr std::string_view snapshot_restore = "snapshot-restore";
inline constexpr std::string_view snapshot_status = "snapshot-status";
inline constexpr std::string_view snapshot_config = "snapshot-config";
inline constexpr std::string_view snapshot_set_config = "snapshot-set-config";
inline constexpr std::string_view snapshot_schedules = "snapshot-schedules";
inline constexpr std::string_view snapshot_set_schedule = "snapshot-set-schedule";
inline constexpr std::string_view snapshot_node = "snapshot-node";
inline constexpr std::string_view nfs_ganesha = "nfs-ganesha";
inline constexpr std::string_view peer_probe = "peer-probe";
inline constexpr std::string_view peer_accept = "peer-accept";
inline constexpr std::string_view peer_detach = "peer-detach";
inline constexpr std::string_view peer_label = "peer-label";
inline constexpr std::string_view peer_labels = "peer-labels";
inline constexpr std::string_view peer_maintenance = "peer-maintenance";
inline constexpr std::string_view peer_recover = "peer-recover";
inline constexpr std::string_view peer_replace = "peer-replace";
inline constexpr std::string_view peer_status = "peer-status";
inline constexpr std::string_view pool_list = "pool-list";
inline constexpr std::string_view doctor = "doctor";
inline constexpr std::string_view health = "health";
inline constexpr std::string_view health_node = "health-node";
inline constexpr std::string_view events_status = "events-status";
inline constexpr std::string_view events_webhook = "events-webhook";
inline constexpr std::string_view events_option = "events-option";
inline constexpr std::string_view events_test = "events-test";
inline constexpr std::string_view events_test_here = "events-test-here";
inline constexpr std::string_view get_state = "get-state";
inline constexpr std::string_view system_getspec = "system-getspec";
inline constexpr std::string_view system_getwd = "system-getwd";
inline constexpr std::string_view system_portmap = "system-portmap";
inline constexpr std::string_view system_uuid_get = "system-uuid-get";
inline constexpr std::string_view system_uuid_reset = "system-uuid-reset";
inline constexpr std::string_view system_fsm_log = "system-fsm-log";
inline constexpr std::string_view system_mount = "system-mount";
inline constexpr std::string_view system_umount = "system-umount";
inline constexpr std::string_view system_execute = "system-execute";
inline constexpr std::string_view system_copy_file = "system-copy-file";
inline constexpr std::string_view system_export_classic = "system-export-classic";

// The operations of the CLI protocol for credentials. See docs/internals/cli-protocol.md.
inline constexpr std::string_view pool_secure = "pool-secure";
inline constexpr std::string_view pool_secure_off = "pool-secure-off";
inline constexpr std::string_view pool_secure_status = "pool-secure-status";
inline constexpr std::string_view node_admission = "node-admission";
inline constexpr std::string_view node_refused_hosts = "node-refused-hosts";
inline constexpr std::string_view volume_allow = "volume-allow";
inline constexpr std::string_view volume_disallow = "volume-disallow";
inline constexpr std::string_view volume_authorize = "volume-authorize";
inline constexpr std::string_view volume_revoke = "volume-revoke";
inline constexpr std::string_view volume_grants = "volume-grants";

// The operations of the CLI protocol for the console, for mutes, and for stopping or renaming a
// node. See docs/internals/cli-protocol.md.
inline constexpr std::string_view console_enable = "console-enable";
inline constexpr std::string_view console_disable = "console-disable";
inline constexpr std::string_view console_status = "console-status";
inline constexpr std::string_view console_node = "console-node";
inline constexpr std::string_view console_add_token = "console-add-token";
inline constexpr std::string_view console_remove_token = "console-remove-token";
inline constexpr std::string_view health_history = "health-history";
inline constexpr std::string_view health_mute = "health-mute";
inline constexpr std::string_view health_unmute = "health-unmute";
inline constexpr std::string_view peer_ok_to_stop = "peer-ok-to-stop";
inline constexpr std::string_view peer_rename = "peer-rename";
}  // namespace op

struct Request {
  std::string op;                                  ///< one of `op`
  nlohmann::json args = nlohmann::json::object();  ///< fields by operation
  std::string command;                             ///< the command as typed, for cmd_history.log
};

struct Reply {
  int op_ret = 0;         ///< 0, or negative: the command exits with its absolute value
  int op_errno = 0;       ///< errno or one of `op_errno`
  std::string op_errstr;  ///< the reason for a failure; empty when op_ret is 0
  nlohmann::json data = nlohmann::json::object();
};

/// Returns the message with its length prefix.
/// errors  fbig: the message is longer than message_bytes_max
Result<std::string> encode_frame(std::string_view message);
/// Removes the first complete message from `received`. Returns nothing if more bytes are needed.
/// errors  fbig: the peer announces more than message_bytes_max; drop the connection
Result<std::optional<std::string>> take_frame(std::string& received);
/// Parses JSON as json_bytes::parse does. Returns a discarded value if the text is invalid, or
/// nested so deeply that copying it would overflow the stack.
nlohmann::json parse_json(std::string_view text);
/// Serializes JSON for users and their programs, as json_bytes::print does. Text that another of
/// Ashlar's processes reads needs json_bytes::encode instead.
std::string to_text(const nlohmann::json& document);
std::string encode(const Request& request);
std::string encode(const Reply& reply);
/// errors  inval: not JSON, an envelope field is missing or of another type
///         proto: the sender speaks another version of this protocol
Result<Request> decode_request(std::string_view message);
/// errors  inval: not JSON, or an envelope field is missing or of another type
Result<Reply> decode_reply(std::string_view message);

}  // namespace ashlar::cli_protocol
