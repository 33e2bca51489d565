// The system:: commands, which are meant for tools and scripts.
#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

Parsed parse_getspec(Session&, Args args) {
  if (args.size() != 1)
    return std::unexpected(Refusal::usage_after("Fetching spec for volume (null) failed"));
  return request(cli_protocol::op::system_getspec, {{"key", args[0]}});
}

/// Scripts use the output verbatim, so a refusal without a reason prints nothing.
Output refused(const Exchange& exchange) {
  const std::string& why = exchange.reply.op_errstr;
  return failure(exchange, why.empty() ? why : why + "\n");
}

Output show_getspec(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  return success(text(exchange.reply.data, "spec"));
}

Parsed parse_getwd(Session&, Args args) {
  if (!args.empty()) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::system_getwd);
}

Output show_getwd(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  return success(text(exchange.reply.data, "wd") + "\n");
}

Parsed parse_portmap(Session&, Args args) {
  if (args.size() != 1)
    return std::unexpected(Refusal::usage_after("Fetching spec for volume (null) failed"));
  return request(cli_protocol::op::system_portmap, {{"brick", args[0]}});
}

Output show_portmap(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  return success(fmt::format("{}\n", number(exchange.reply.data, "port")));
}

Parsed parse_uuid_get(Session&, Args args) {
  if (!args.empty()) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::system_uuid_get);
}

Output show_uuid_get(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) {
    Element body("uuidGenerate");
    if (!exchange.failed()) body.add("uuid", text(reply.data, "uuid"));
    return document(reply, std::move(body));
  }
  if (exchange.failed()) return refused(exchange);
  return success(fmt::format("UUID: {}\n", text(reply.data, "uuid")));
}

Parsed parse_uuid_reset(Session& session, Args args) {
  if (!args.empty()) return std::unexpected(Refusal::usage());
  if (!session.confirm("Resetting uuid changes the uuid of local glusterd. Do you want to "
                       "continue?"))
    return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::system_uuid_reset);
}

Output show_uuid_reset(const Exchange& exchange) {
  if (exchange.xml) return document(exchange.reply, Element("uuidReset"));
  if (exchange.failed()) return refused(exchange);
  return success("resetting the peer uuid has been successful\n");
}

Parsed parse_fsm_log(Session&, Args args) {
  if (args.size() > 1) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::system_fsm_log, {{"peer", args.empty() ? "" : args[0]}});
}

Output show_fsm_log(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  const Json& transitions = list(exchange.reply.data, "transitions");
  if (transitions.empty()) return {.out = "", .err = "No transitions\n", .exit_code = 0};
  std::string lines = fmt::format("number of transitions: {}\n", transitions.size());
  for (const Json& transition : transitions)
    lines += fmt::format("Old State: [{}]\nNew State: [{}]\nEvent    : [{}]\ntimestamp: [{}]\n\n",
                         text(transition, "old"), text(transition, "new"),
                         text(transition, "event"), text(transition, "time"));
  return success(lines);
}

Parsed parse_mount(Session&, Args args) {
  if (args.size() < 2) return std::unexpected(Refusal::usage_after("Mount command failed"));
  return request(cli_protocol::op::system_mount,
                 {{"label", args[0]}, {"args", Words(args.begin() + 1, args.end())}});
}

Output show_mount(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  return success(text(exchange.reply.data, "path") + "\n");
}

Parsed parse_umount(Session&, Args args) {
  const bool lazy = args.size() == 2 && args[1] == "lazy";
  if (args.size() != 1 && !lazy)
    return std::unexpected(Refusal::usage_after("Umount command failed"));
  return request(cli_protocol::op::system_umount, {{"path", args[0]}, {"lazy", lazy}});
}

Output show_umount(const Exchange& exchange) {
  if (exchange.failed()) return failure(exchange, "umount failed\n");
  return success("");
}

Parsed parse_execute(Session&, Args args) {
  if (args.empty()) return std::unexpected(Refusal::usage());
  if (args[0] == "gsec_create")
    return std::unexpected(Refusal::failure(
        "gsec_create is not needed: geo-replication uses TLS instead of ssh. Run 'gluster volume "
        "geo-replication VOLNAME accept NAMES' on the secondary"));
  return request(cli_protocol::op::system_execute,
                 {{"command", args[0]}, {"args", Words(args.begin() + 1, args.end())}});
}

Output show_execute(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  return success(text(exchange.reply.data, "output"));
}

/// Sends an absolute path, because glusterd does not know the user's working directory.
Parsed parse_copy_file(Session&, Args args) {
  if (args.size() != 1) return std::unexpected(Refusal::usage());
  const std::unique_ptr<char, decltype(&std::free)> path(realpath(args[0].c_str(), nullptr),
                                                         &std::free);
  if (path == nullptr)
    return std::unexpected(Refusal::failure(
        fmt::format("Failed to get realpath of {}: {}", args[0], std::strerror(errno))));
  return request(cli_protocol::op::system_copy_file, {{"file", std::string(path.get())}});
}

Output show_copy_file(const Exchange& exchange) {
  if (exchange.failed()) return refused(exchange);
  return success("Successfully copied file.\n");
}

Parsed parse_export_classic(Session&, Args args) {
  if (args.size() != 1 || args[0].empty()) return std::unexpected(Refusal::usage());
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(args[0], error);
  if (error)
    return std::unexpected(Refusal::failure(fmt::format("{}: {}", args[0], error.message())));
  return request(cli_protocol::op::system_export_classic,
                 {{"directory", path.lexically_normal().string()}});
}

Output show_export_classic(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) {
    Element root = envelope(reply);
    if (exchange.failed()) return document(std::move(root));
    root.add("path", text(reply.data, "path"));
    Element& dropped = root.group("dropped", {"option"});
    for (const Json& one : list(reply.data, "dropped")) {
      Element& item = dropped.group("option");
      item.add("volume", text(one, "volume"));
      item.add("name", text(one, "option"));
    }
    return document(std::move(root));
  }
  if (exchange.failed()) return failure(exchange, failed_line("system export-classic", reply));
  std::string lines = fmt::format(
      "{} holds this node's configuration for GlusterFS 10. To go back, do this on every node of "
      "the pool, end Ashlar on all of them, and let it take the place of glusterd's directory.\n",
      text(reply.data, "path"));
  for (const Json& one : list(reply.data, "dropped"))
    lines += fmt::format("Left out, as GlusterFS does not know it: {} of volume {}\n",
                         text(one, "option"), text(one, "volume"));
  if (reply.data.contains("class_volumes"))
    for (const Json& volume : list(reply.data, "class_volumes"))
      lines += fmt::format("A rebalance by GlusterFS will mix the storage classes of volume {}.\n",
                           as_text(volume));
  if (reply.data.contains("striped_volumes"))
    for (const Json& volume : list(reply.data, "striped_volumes"))
      lines += fmt::format(
          "GlusterFS cannot serve the striped volume {}. Copy its files from a mount to another "
          "volume, delete it, and export again.\n",
          as_text(volume));
  if (reply.data.contains("snapshots") && number(reply.data, "snapshots") > 0)
    lines += "Snapshots are left out, and keep their space on the bricks unless you delete them.\n";
  if (reply.data.contains("quota_scripts"))
    for (const Json& script : list(reply.data, "quota_scripts"))
      lines += fmt::format(
          "Quota is off in the export. Once GlusterFS serves all bricks, run {} on one node.\n",
          as_text(script));
  return success(lines);
}

}  // namespace

std::span<const Command> system_commands() {
  static constexpr Command commands[] = {
      {.words = "system:: getspec",
       .usage = pattern::system_getspec,
       .parse = parse_getspec,
       .show = show_getspec},
      {.words = "system:: getwd",
       .usage = pattern::system_getwd,
       .parse = parse_getwd,
       .show = show_getwd},
      {.words = "system:: portmap brick2port",
       .usage = pattern::system_portmap,
       .parse = parse_portmap,
       .show = show_portmap},
      {.words = "system:: uuid get",
       .usage = pattern::system_uuid_get,
       .parse = parse_uuid_get,
       .show = show_uuid_get},
      {.words = "system:: uuid reset",
       .usage = pattern::system_uuid_reset,
       .parse = parse_uuid_reset,
       .show = show_uuid_reset},
      {.words = "system:: export-classic",
       .usage = pattern::system_export_classic,
       .parse = parse_export_classic,
       .show = show_export_classic},
      {.words = "system:: fsm log",
       .usage = pattern::system_fsm_log,
       .parse = parse_fsm_log,
       .show = show_fsm_log},
      {.words = "system:: mount",
       .usage = pattern::system_mount,
       .parse = parse_mount,
       .show = show_mount},
      {.words = "system:: umount",
       .usage = pattern::system_umount,
       .parse = parse_umount,
       .show = show_umount},
      {.words = "system:: execute",
       .usage = pattern::system_execute,
       .parse = parse_execute,
       .show = show_execute},
      {.words = "system:: copy file",
       .usage = pattern::system_copy_file,
       .parse = parse_copy_file,
       .show = show_copy_file},
  };
  return commands;
}

}  // namespace ashlar::cli
