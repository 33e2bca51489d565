// The commands volume profile and volume top.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"
#include "core/text/units.h"

namespace ashlar::cli {
namespace {

constexpr int profile_timeout_s = 600;

/// VOLNAME {start|stop|info [peek|incremental [peek]|cumulative|clear]} [nfs]
Parsed parse_profile(Session&, Args args) {
  static constexpr std::array<std::string_view, 3> actions = {"start", "stop", "info"};
  static constexpr std::array<std::string_view, 4> kinds = {"incremental", "cumulative", "clear",
                                                            "peek"};
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const std::string_view action = keyword(args[1], actions);
  if (action.empty()) return std::unexpected(Refusal::usage());
  Request request{.op = std::string(cli_protocol::op::volume_profile),
                  .args = {{"volname", args[0]},
                           {"action", action},
                           {"info", action == "info" ? "all" : ""},
                           {"peek", false},
                           {"nfs", has_last_word(args.subspan(2), "nfs")}},
                  .command = ""};
  args = args.subspan(2);
  if (has_last_word(args, "nfs")) args = args.first(args.size() - 1);
  if (action == "info" && !args.empty()) {
    const std::string_view kind = keyword(args[0], kinds);
    if (kind.empty()) return std::unexpected(Refusal::usage());
    if (kind == "peek") {
      request.args["peek"] = true;
    } else {
      request.args["info"] = kind;
    }
    args = args.subspan(1);
    if (kind == "incremental" && !args.empty() && args[0] == "peek") {
      request.args["peek"] = true;
      args = args.subspan(1);
    }
  }
  if (!args.empty()) return std::unexpected(Refusal::usage());
  return request;
}

Output show_profile(const Exchange& exchange) {
  const nlohmann::json& args = exchange.request.args;
  const std::string& action = text(args, "action");
  if (exchange.xml)
    return document(exchange.reply, render_xml_profile(exchange.request, exchange.reply));
  if (exchange.failed()) return failure(exchange, exchange.reply.op_errstr + "\n");
  if (action == "info") return success(render_text_profile(exchange.reply.data, flag(args, "nfs")));
  return success(fmt::format("{} volume profile on {} has been successful \n",
                             action == "start" ? "Starting" : "Stopping", text(args, "volname")));
}

/// Parses the arguments that follow the verb of `top`, in any order.
class TopParser {
 public:
  TopParser(Args args, bool is_performance) : args_(args), is_performance_(is_performance) {}

  std::expected<nlohmann::json, Refusal> parse() {
    while (!args_.empty()) {
      const std::string word = args_.front();
      args_ = args_.subspan(1);
      TRY_VOID(take(word));
    }
    if ((block_size_ != 0) != (block_count_ != 0))
      return std::unexpected(Refusal::usage("Need to give both 'bs' and 'count'"));
    if (block_size_ != 0 && block_count_ > cli_protocol::top_throughput_bytes_max / block_size_)
      return std::unexpected(Refusal::usage(fmt::format(
          "'bs * count' value {} is greater than maximum allowed value of 10GB",
          static_cast<std::uint64_t>(block_size_) * static_cast<std::uint64_t>(block_count_))));
    return nlohmann::json{{"nfs", nfs_},
                          {"brick", brick_},
                          {"list_count", list_count_},
                          {"block_size", block_size_},
                          {"block_count", block_count_}};
  }

 private:
  std::expected<void, Refusal> take(std::string_view word) {
    if (word == "nfs" && !is_performance_ && brick_.empty()) {
      nfs_ = true;
      return {};
    }
    if (args_.empty()) return std::unexpected(Refusal::usage());
    const std::string value = args_.front();
    args_ = args_.subspan(1);
    if (word == "brick" && !nfs_) {
      TRY(brick_, require_brick(value, BrickUse::refer));
      return {};
    }
    if (word == "list-cnt") {
      list_count_ = parse_count(value, cli_protocol::top_list_count_max).value_or(-1);
      if (list_count_ < 0)
        return std::unexpected(Refusal::usage("list-cnt should be between 0 to 100"));
      return {};
    }
    if (!is_performance_) return std::unexpected(Refusal::usage());
    if (word == "bs") {
      const std::uint64_t bytes = units::parse_size(value).value_or(0);
      return take_positive(std::to_string(bytes), block_size_, "block size");
    }
    if (word == "count") return take_positive(value, block_count_, "count");
    return std::unexpected(Refusal::usage());
  }

  static std::expected<void, Refusal> take_positive(std::string_view value, std::int64_t& number,
                                                    std::string_view name) {
    number = parse_count(value).value_or(0);
    if (number > 0) return {};
    return std::unexpected(
        Refusal::usage(fmt::format("{} should be an integer greater than zero", name)));
  }

  Args args_;
  bool is_performance_;
  bool nfs_ = false;
  std::string brick_;
  std::int64_t list_count_ = -1;
  std::int64_t block_size_ = 0;
  std::int64_t block_count_ = 0;
};

Parsed parse_top(Session&, Args args) {
  static constexpr std::array<std::string_view, 8> verbs = {
      "open", "read", "write", "opendir", "readdir", "read-perf", "write-perf", "clear"};
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const std::string_view verb = keyword(args[1], verbs);
  if (verb.empty()) return std::unexpected(Refusal::usage());
  TRY(nlohmann::json parsed, TopParser(args.subspan(2), verb.ends_with("-perf")).parse());
  parsed["volname"] = args[0];
  parsed["what"] = verb;
  return request(cli_protocol::op::volume_top, std::move(parsed));
}

Output show_top(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.failed()) {  // printed as text even with --xml
    std::string why = reply.op_errstr;
    if (!why.empty()) why += "\n";
    return failure(exchange, why + "volume top unsuccessful\n");
  }
  if (exchange.xml) return document(reply, render_xml_top(reply, exchange.request.args));
  return success(render_text_top(reply.data, exchange.request.args));
}

}  // namespace

std::span<const Command> volume_profile_commands() {
  static constexpr Command commands[] = {
      {.words = "volume profile",
       .usage = pattern::volume_profile,
       .parse = parse_profile,
       .show = show_profile,
       .timeout_s = profile_timeout_s},
      {.words = "volume top", .usage = pattern::volume_top, .parse = parse_top, .show = show_top},
  };
  return commands;
}

}  // namespace ashlar::cli
