// The commands peer probe, accept, detach, replace, recover and status, and pool list.
#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

/// The envelope, followed by one text if the command has succeeded.
Output peer_document(const Reply& reply, std::string_view name, std::string_view value) {
  Element root = envelope(reply);
  if (reply.op_ret == 0) root.add(name, value);
  return document(std::move(root));
}

/// HOST [token TOKEN]
Parsed request_with_token(std::string_view op, Args args) {
  const bool has_token = args.size() == 3 && args[1] == "token";
  if (args.size() != 1 && !has_token) return std::unexpected(Refusal::usage());
  if (!is_internet_address(args[0]))
    return std::unexpected(Refusal::usage_after(fmt::format("{} is an invalid address", args[0])));
  return request(op, {{"hostname", args[0]}, {"token", has_token ? args[2] : ""}});
}

Parsed parse_probe(Session&, Args args) {
  return request_with_token(cli_protocol::op::peer_probe, args);
}

Output show_probe(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  const std::string message = exchange.failed() ? "" : text(reply.data, "message");
  if (exchange.xml) return peer_document(reply, "output", message);
  if (exchange.failed()) return failure(exchange, failed_line("peer probe", reply));
  return success(fmt::format("peer probe: {}\n", message));
}

Parsed parse_detach(Session& session, Args args) {
  if (args.empty() || args.size() > 2) return std::unexpected(Refusal::usage());
  if (args.size() == 2 && args[1] != "force") return std::unexpected(Refusal::usage());
  if (!session.confirm(
          "All clients mounted through the peer which is getting detached need to be remounted "
          "using one of the other active peers in the trusted storage pool to ensure client gets "
          "notification on any changes done on the gluster configuration and if the same has been "
          "done do you want to proceed?"))
    return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::peer_detach,
                 {{"hostname", args[0]}, {"force", args.size() == 2}});
}

Output show_detach(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return peer_document(reply, "output", "success");
  if (exchange.failed()) return failure(exchange, failed_line("peer detach", reply));
  return success("peer detach: success\n");
}

// --- Additions to GlusterFS: consent to a probe, and recovery from lost nodes --------------------

Parsed parse_accept(Session&, Args args) {
  if (args.empty()) return request(cli_protocol::op::peer_accept);
  if (args.size() > 1 || !is_internet_address(args[0])) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::peer_accept, {{"hostname", args[0]}});
}

Output show_accept(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  const char* const field = exchange.request.args.contains("hostname") ? "hostname" : "token";
  const std::string value = exchange.failed() ? "" : text(reply.data, field);
  if (exchange.xml) return peer_document(reply, field, value);
  if (exchange.failed()) return failure(exchange, failed_line("peer accept", reply));
  if (reply.data.contains("hostname"))
    return success(fmt::format("{} can probe this node during the next ten minutes.\n", value));
  return success(fmt::format(
      "A pool can take this node in during the next ten minutes. On one of its nodes, run\n"
      "gluster peer probe <THIS-HOST> token {}\n",
      value));
}

Parsed parse_peer_replace(Session&, Args args) {
  return request_with_token(cli_protocol::op::peer_replace, args);
}

Output show_peer_replace(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return document(envelope(reply));
  if (exchange.failed()) return failure(exchange, failed_line("peer replace", reply));
  std::string commands;
  for (const Json& one : list(reply.data, "empty_bricks")) {
    const std::string& volume = text(one, "volume");
    if (!flag(one, "is_started"))
      commands += fmt::format("gluster volume start {} force\n", volume);
    commands +=
        fmt::format("gluster volume reset-brick {0} {1} {1} commit\n", volume, text(one, "brick"));
  }
  if (!commands.empty())
    commands.insert(
        0, "The host lacks some of its bricks. Mount their disks, and for each new disk run\n");
  return success("peer replace: success\n" + commands);
}

Parsed parse_recover(Session& session, Args args) {
  if (args.empty()) return std::unexpected(Refusal::usage());
  const bool forgets = args.size() == 1 && args[0] == "forget";
  const char* const question =
      forgets
          ? "This node leaves its pool and forgets the pool's volumes; their files stay on the "
            "bricks. Changes that only this node knows are lost. Do you want to continue?"
          : "The named nodes are removed from the pool, and configuration changes that only they "
            "know are lost. If one of them still runs, the pool splits in two: make sure that "
            "they are off for good. Do you want to continue?";
  if (!session.confirm(question)) return std::unexpected(Refusal::declined());
  const std::vector<std::string> lost(args.begin(), forgets ? args.begin() : args.end());
  return request(cli_protocol::op::peer_recover, {{"lost", lost}, {"forget", forgets}});
}

Output show_recover(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return document(envelope(reply));
  if (exchange.failed()) return failure(exchange, failed_line("peer recover", reply));
  return success("peer recover: success\n");
}

Parsed parse_peer_status(Session&, Args args) {
  if (!args.empty()) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::peer_status);
}

Parsed parse_pool_list(Session&, Args args) {
  if (!args.empty()) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::pool_list);
}

std::string peer_text(const Json& peer) {
  std::string lines = fmt::format(
      "\nHostname: {}\nUuid: {}\nState: {} ({})\n", text(peer, "hostname"), text(peer, "uuid"),
      text(peer, "state_str"), flag(peer, "connected") ? "Connected" : "Disconnected");
  const Json& names = list(peer, "hostnames");
  if (names.size() < 2) return lines;
  lines += "Other names:\n";
  for (std::size_t i = 1; i < names.size(); ++i) lines += as_text(names[i]) + "\n";
  return lines;
}

void add_peer(Element& parent, const Json& peer) {
  Element& item = parent.group("peer");
  item.add("uuid", text(peer, "uuid"));
  item.add("hostname", text(peer, "hostname"));
  Element& names = item.group("hostnames", {"hostname"});
  for (const Json& name : list(peer, "hostnames")) names.add("hostname", as_text(name));
  item.add("connected", flag(peer, "connected"));
  item.add("state", number(peer, "state"));
  item.add("stateStr", text(peer, "state_str"));
}

/// `peer status` and `pool list` use the same element. `pool list` appends this node.
Output xml_peers(const Reply& reply, bool with_local) {
  if (reply.op_ret != 0) return document(envelope(reply));
  Element body("peerStatus", {"peer"});
  for (const Json& peer : list(reply.data, "peers")) add_peer(body, peer);
  if (with_local) {
    Element& local = body.group("peer");
    local.add("uuid", text(object(reply.data, "local"), "uuid"));
    local.add("hostname", "localhost");
    local.add("connected", true);
  }
  return document(reply, std::move(body));
}

Output show_peer_status(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return xml_peers(reply, false);
  if (exchange.failed()) return failure(exchange, failed_line("peer status", reply));
  const Json& peers = list(reply.data, "peers");
  std::string lines = fmt::format("Number of Peers: {}\n", peers.size());
  for (const Json& peer : peers) lines += peer_text(peer);
  return success(lines);
}

Output show_pool_list(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return xml_peers(reply, true);
  if (exchange.failed()) return failure(exchange, failed_line("pool list", reply));
  const Json& peers = list(reply.data, "peers");
  std::size_t width = std::string_view("localhost").size();
  for (const Json& peer : peers) width = std::max(width, text(peer, "hostname").size());
  std::string lines = fmt::format("UUID\t\t\t\t\t{:<{}}\tState\n", "Hostname", width);
  for (const Json& peer : peers)
    lines += fmt::format("{}\t{:<{}}\t{} \n", text(peer, "uuid"), text(peer, "hostname"), width,
                         flag(peer, "connected") ? "Connected" : "Disconnected");
  lines += fmt::format("{}\t{:<{}}\tConnected \n", text(object(reply.data, "local"), "uuid"),
                       "localhost", width);
  return success(lines);
}

}  // namespace

std::span<const Command> peer_commands() {
  static constexpr Command commands[] = {
      {.words = "peer probe",
       .usage = pattern::peer_probe,
       .parse = parse_probe,
       .show = show_probe},
      {.words = "peer accept",
       .usage = pattern::peer_accept,
       .parse = parse_accept,
       .show = show_accept},
      {.words = "peer replace",
       .usage = pattern::peer_replace,
       .parse = parse_peer_replace,
       .show = show_peer_replace},
      {.words = "peer recover",
       .usage = pattern::peer_recover,
       .parse = parse_recover,
       .show = show_recover},
      {.words = "peer detach",
       .usage = pattern::peer_detach,
       .parse = parse_detach,
       .show = show_detach},
      {.words = "peer status",
       .usage = pattern::peer_status,
       .parse = parse_peer_status,
       .show = show_peer_status},
      {.words = "pool list",
       .usage = pattern::pool_list,
       .parse = parse_pool_list,
       .show = show_pool_list},
  };
  return commands;
}

}  // namespace ashlar::cli
