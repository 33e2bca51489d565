// The description of one command: its words, its usage line, the function that turns its arguments
// into a request, and the function that prints the reply. The help texts are in cli/commands.toml.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cli/options.h"
#include "cli/render/document.h"
#include "cli/server.h"

namespace ashlar::cli {

class Session;
/// The volume on which GlusterFS's features keep their state. Changing it needs confirmation.
inline constexpr std::string_view shared_storage = "gluster_shared_storage";

/// The arguments: the words that follow a command's literal words.
using Args = std::span<const std::string>;

/// What a command printed and how it ended.
struct Output {
  std::string out;
  std::string err;
  int exit_code = 0;
  /// Takes the place of `out`. The session prints it as JSON with --json, and otherwise as XML.
  std::optional<Element> document = std::nullopt;
  /// For output that cannot be requested again: the command fails with this advice if standard
  /// output cannot be written.
  std::string advice_if_lost = {};
};

/// Why a command line leads to no request.
struct Refusal {
  std::string out;         ///< lines for standard output
  std::string err;         ///< lines for standard error
  bool with_usage = true;  ///< the command's pattern follows on standard error
  int exit_code = 1;

  /// Wrong arguments: an optional specific line, then the usage.
  static Refusal usage(std::string_view line = {});
  /// As usage, for the lines that GlusterFS prints on standard output.
  static Refusal usage_after(std::string_view line);
  /// The user answered no to a question, and the command exits with 0.
  static Refusal declined();
  /// A failure that the usage would not explain.
  static Refusal failure(std::string_view line);
};

using Parsed = std::expected<Request, Refusal>;

/// Builds a request for glusterd's operation `op` (cli_protocol::op).
inline Request request(std::string_view op, nlohmann::json args = nlohmann::json::object()) {
  return {.op = std::string(op), .args = std::move(args), .command = ""};
}

/// A request and its reply, ready to be printed.
struct Exchange {
  const Request& request;
  const Reply& reply;
  bool xml = false;  ///< A document is wanted, with --xml or with --json.
  bool is_for_terminal = false;
  bool json = false;  ///< The document is printed as JSON, so it need not equal GlusterFS's.
  bool failed() const { return reply.op_ret != 0; }
  /// The exit code for a failed reply.
  int exit_code() const { return -reply.op_ret & 0xff; }
};

struct Command {
  std::string_view words;  ///< the literal words, separated by single blanks
  std::string_view usage;  ///< one or more syntax lines
  Parsed (*parse)(Session&, Args) = nullptr;
  Output (*show)(const Exchange&) = nullptr;
  /// Replaces parse and show in a command that must work without glusterd.
  Output (*local)(Session&, Args) = nullptr;
  int timeout_s = 120;
  /// For work that glusterd does in the background: waits for its end, given the successful reply
  /// that began it, and returns the reply to print.
  Result<Reply> (*await)(Session&, Reply) = nullptr;
};

/// All commands, group by group.
std::span<const Command> console_commands();
std::span<const Command> credential_commands();
std::span<const Command> doctor_commands();
std::span<const Command> global_commands();
std::span<const Command> health_commands();
std::span<const Command> peer_commands();
std::span<const Command> peer_setting_commands();
std::span<const Command> peer_stop_commands();
std::span<const Command> snapshot_commands();
std::span<const Command> snapshot_config_commands();
std::span<const Command> system_commands();
std::span<const Command> volume_audit_commands();
std::span<const Command> volume_bitrot_commands();
std::span<const Command> volume_brick_commands();
std::span<const Command> volume_check_commands();
std::span<const Command> volume_class_commands();
std::span<const Command> volume_feature_commands();
std::span<const Command> volume_heal_commands();
std::span<const Command> volume_lifecycle_commands();
std::span<const Command> volume_option_commands();
std::span<const Command> volume_profile_commands();
std::span<const Command> volume_qos_commands();
std::span<const Command> volume_quota_commands();
std::span<const Command> volume_s3_commands();
std::span<const Command> volume_provisioner_commands();
std::span<const Command> volume_salvage_commands();
std::span<const Command> volume_spare_commands();
std::span<const Command> volume_maintenance_commands();
std::span<const Command> volume_view_commands();

}  // namespace ashlar::cli
