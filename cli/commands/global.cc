// The commands help, quit, exit, get-state and nfs-ganesha, and the help commands of the groups.
#include <fmt/format.h>

#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/help.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

constexpr int ganesha_timeout_s = 600;

Output quit(Session& session, Args) {
  session.quit();
  return {};
}

/// [glusterd] [odir DIR] [file NAME] [detail|volumeoptions]
Parsed parse_get_state(Session&, Args args) {
  const auto wrong = [] {
    return std::unexpected(Refusal::usage("Problem parsing arguments. Check usage."));
  };
  std::string directory;
  std::string file;
  std::string what;
  bool is_first = true;
  while (!args.empty()) {
    const std::string& word = args.front();
    args = args.subspan(1);
    if ((word == "odir" && directory.empty()) || (word == "file" && file.empty())) {
      if (args.empty() || args.front().empty()) return wrong();
      (word == "odir" ? directory : file) = args.front();
      args = args.subspan(1);
    } else if ((word == "detail" || word == "volumeoptions") && args.empty()) {
      what = word;
    } else if (is_first && word != "glusterd") {
      // An unknown first word counts as a daemon's name, unless the line is too long for that.
      if (args.size() > 5) return wrong();
      return std::unexpected(Refusal::usage("glusterd is the only supported daemon."));
    } else if (!is_first) {
      return wrong();
    }
    is_first = false;
  }
  return request(cli_protocol::op::get_state,
                 {{"odir", directory}, {"file", file}, {"what", what}});
}

Output show_get_state(const Exchange& exchange) {
  if (exchange.failed())
    return failure(exchange,
                   fmt::format("Failed to get daemon state: {}\n", exchange.reply.op_errstr));
  return success(fmt::format("glusterd state dumped to {}\n", text(exchange.reply.data, "path")));
}

Parsed parse_nfs_ganesha(Session& session, Args args) {
  if (args.size() != 1) return std::unexpected(Refusal::usage());
  const bool enable = args[0] == "enable";
  if (!enable && args[0] != "disable")
    return std::unexpected(
        Refusal::usage_after("Invalid global option \nUsage : nfs-ganesha <enable/disable>"));
  const char* question =
      enable ? "Enabling NFS-Ganesha requires Gluster-NFS to be disabled across the trusted pool. "
               "Do you still want to continue?\n"
             : "Disabling NFS-Ganesha will tear down the entire ganesha cluster across the trusted "
               "pool. Do you still want to continue?\n";
  if (!session.confirm(question)) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::nfs_ganesha, {{"enable", enable}});
}

Output show_nfs_ganesha(const Exchange& exchange) {
  Output output = show_message(exchange, failed_line("nfs-ganesha", exchange.reply));
  if (!exchange.xml && !exchange.failed()) output.out += "nfs-ganesha: success\n";
  return output;
}

}  // namespace

std::span<const Command> global_commands() {
  static constexpr Command commands[] = {
      {.words = "help", .usage = "help", .local = show_help},
      {.words = "help all", .usage = "help all", .local = show_help_all},
      {.words = "quit", .usage = "quit", .local = quit},
      {.words = "exit", .usage = "exit", .local = quit},
      {.words = "global help", .usage = "global help", .local = show_global_help},
      {.words = "peer help", .usage = "peer help", .local = show_peer_help},
      {.words = "snapshot help", .usage = "snapshot help", .local = show_snapshot_help},
      {.words = "system:: help", .usage = "system:: help", .local = show_system_help},
      {.words = "volume help", .usage = "volume help", .local = show_volume_help},
      {.words = "volume bitrot help", .usage = "volume bitrot help", .local = show_bitrot_help},
      {.words = "volume quota help", .usage = "volume quota help", .local = show_quota_help},
      {.words = "get-state",
       .usage = pattern::get_state,
       .parse = parse_get_state,
       .show = show_get_state},
      {.words = "nfs-ganesha",
       .usage = pattern::nfs_ganesha,
       .parse = parse_nfs_ganesha,
       .show = show_nfs_ganesha,
       .timeout_s = ganesha_timeout_s},
  };
  return commands;
}

}  // namespace ashlar::cli
