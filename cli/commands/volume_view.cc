// The commands volume list, info and status.
#include <fmt/format.h>

#include <array>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

Parsed parse_list(Session&, Args) { return request(cli_protocol::op::volume_list); }

Output show_list(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) {
    if (exchange.failed()) return document(envelope(reply));
    const nlohmann::json& volumes = list(reply.data, "volumes");
    Element body("volList", {"volume"});
    body.add("count", volumes.size());
    for (const nlohmann::json& name : volumes) body.add("volume", as_text(name));
    return document(reply, std::move(body));
  }
  if (exchange.failed()) return failure(exchange, failed_line("volume list", reply));
  std::string lines;
  for (const nlohmann::json& name : list(reply.data, "volumes")) lines += as_text(name) + "\n";
  if (lines.empty()) return {.out = "", .err = "No volumes present in cluster\n", .exit_code = 0};
  return success(lines);
}

Parsed parse_info(Session&, Args args) {
  if (args.size() > 1) return std::unexpected(Refusal::usage());
  const std::string volume = args.empty() || args[0] == "all" ? "" : args[0];
  return request(cli_protocol::op::volume_info, {{"volname", volume}});
}

Output show_info(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return document(reply, render_xml_volume_info(reply));
  if (exchange.failed()) {
    // glusterd's error text is worded for XML and lacks the volume's name.
    if (reply.op_errno == cli_protocol::op_errno::no_such_volume)
      return failure(exchange, fmt::format("Volume {} does not exist\n",
                                           text(exchange.request.args, "volname")));
    return failure(exchange, failed_line("volume info", reply));
  }
  if (list(reply.data, "volumes").empty())
    return {.out = "", .err = "No volumes present\n", .exit_code = 0};
  return success(render_text_volume_info(reply.data));
}

constexpr std::array<std::string_view, 14> status_words = {
    "nfs",     "shd", "quotad", "snapd", "bitd",     "scrub", "detail",
    "clients", "mem", "inode",  "fd",    "callpool", "tasks", "client-list"};
constexpr std::size_t first_detail_word = 6;
constexpr std::span<const std::string_view> process_words =
    std::span(status_words).first(first_detail_word);
constexpr std::span<const std::string_view> detail_words =
    std::span(status_words).subspan(first_detail_word);

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

/// The error text if `process` cannot report `what`; otherwise empty.
std::string_view impossible_detail(std::string_view process, std::string_view what) {
  if (process.empty() || what.empty()) return {};
  if (process == "nfs" && is_one_of(what, {"detail", "fd", "tasks"}))
    return "Detail/FD/Tasks status not available for NFS Servers";
  if (process == "shd" && is_one_of(what, {"detail", "fd", "clients", "tasks"}))
    return "Detail/FD/Clients/Tasks status not available for Self-heal Daemons";
  if (process == "quotad" && is_one_of(what, {"detail", "fd", "clients", "inode"}))
    return "Detail/FD/Clients/Inode status not available for Quota Daemon";
  if (process == "snapd" && is_one_of(what, {"detail", "fd", "clients", "inode"}))
    return "Detail/FD/Clients/Inode status not available for snap daemon";
  if (what == "tasks" && keyword(process, process_words).empty())
    return "Tasks status not available for bricks";
  return {};
}

Request status_request(std::string_view volume, std::string_view process, std::string_view what) {
  return request(cli_protocol::op::volume_status,
                 {{"volname", volume}, {"process", process}, {"what", what}});
}

Parsed parse_volume_status(Session&, Args args) {
  if (args.size() > 3) return std::unexpected(Refusal::usage());
  const bool all = args.empty() || args[0] == "all";
  const std::string_view volume = all ? std::string_view() : args[0];
  if (args.size() <= 1) return status_request(volume, "", "");
  if (all && args.size() == 3)
    return std::unexpected(Refusal::usage("Cannot specify brick/nfs for \"all\""));
  const std::string_view what = keyword(args.back(), detail_words);
  if (args.size() == 2) {
    const std::string_view word = keyword(args[1], status_words);
    if (all && what.empty())
      return std::unexpected(
          Refusal::usage(fmt::format("{} is not a valid status option", args[1])));
    if (all || word == what) {
      if (!word.empty()) return status_request(volume, "", word);
      return status_request(volume, args[1], "");  // glusterd checks that it is a brick
    }
    return status_request(volume, word, "");
  }
  if (what.empty())
    return std::unexpected(Refusal::usage(fmt::format("{} is not a valid status option", args[2])));
  std::string_view process = keyword(args[1], process_words);
  if (process.empty()) process = args[1];
  if (const std::string_view why = impossible_detail(process, what); !why.empty())
    return std::unexpected(Refusal::usage(why));
  return status_request(volume, process, what);
}

Output show_volume_status(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  const std::string& what = text(exchange.request.args, "what");
  const std::string& process = text(exchange.request.args, "process");
  if (exchange.xml) {
    if (exchange.failed()) return document(generic_form(reply, "volStatus", reply.op_errstr));
    return document(reply, render_xml_volume_status(reply, what, process));
  }
  if (exchange.failed()) return failure(exchange, reply.op_errstr + "\n");
  if (list(reply.data, "volumes").empty())
    return {.out = "", .err = "No volumes present\n", .exit_code = 0};
  StatusText rendered = render_text_volume_status(reply.data, what, process);
  return {.out = std::move(rendered.out), .err = std::move(rendered.err), .exit_code = 0};
}

}  // namespace

std::span<const Command> volume_view_commands() {
  static constexpr Command commands[] = {
      {.words = "volume list",
       .usage = pattern::volume_list,
       .parse = parse_list,
       .show = show_list},
      {.words = "volume info",
       .usage = pattern::volume_info,
       .parse = parse_info,
       .show = show_info},
      {.words = "volume status",
       .usage = pattern::volume_status,
       .parse = parse_volume_status,
       .show = show_volume_status},
  };
  return commands;
}

}  // namespace ashlar::cli
