// The command volume geo-replication.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/georep.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

constexpr std::array<std::string_view, 10> georep_verbs = {"create", "start",  "stop",   "pause",
                                                           "resume", "config", "status", "delete",
                                                           "accept", "promote"};

/// Removes `word` from the end of `words`, and returns whether it was there.
bool take_last_word(Args& words, std::string_view word) {
  const bool is_there = has_last_word(words, word);
  if (is_there) words = words.first(words.size() - 1);
  return is_there;
}

/// accept and promote, which run on the secondary.
Parsed parse_secondary_verb(Session& session, const std::string& verb, Args rest,
                            nlohmann::json fields) {
  const bool accepts = verb == "accept", is_forced = take_last_word(rest, "force");
  if (rest.size() != (accepts ? 1 : 0) || fields["volname"] == "" || fields["host"] != "")
    return std::unexpected(Refusal::failure(
        fmt::format("Usage:\n{}", accepts ? pattern::georep_accept : pattern::georep_promote)));
  const char* question =
      accepts
          ? "The primary will replace everything that this volume contains. Do you want to "
            "continue?"
          : "The volume will no longer receive changes from its primary. Do you want to continue?";
  if ((is_forced || !accepts) && !session.confirm(question))
    return std::unexpected(Refusal::declined());
  fields["force"] = is_forced;
  if (accepts) fields["value"] = rest[0];
  return request(cli_protocol::op::volume_geo_replication, std::move(fields));
}

Parsed parse_georep_config(Args rest, nlohmann::json fields) {
  const bool resets = !rest.empty() && rest[0].starts_with('!');
  if (resets && rest.size() > 1) return std::unexpected(Refusal::usage());
  fields["key"] = rest.empty() ? "" : rest[0].substr(resets ? 1 : 0);
  if (rest.size() < 2 && !resets)
    return request(cli_protocol::op::georep_config, std::move(fields));
  fields["value"] = fmt::format("{}", fmt::join(rest.subspan(1), " "));
  return request(cli_protocol::op::volume_geo_replication, std::move(fields));
}

Parsed parse_session_verb(const std::string& verb, Args rest, nlohmann::json fields) {
  if (verb == "status") {
    fields["detail"] = take_last_word(rest, "detail");
    if (!rest.empty()) return std::unexpected(Refusal::usage());
    return request(cli_protocol::op::georep_status, std::move(fields));
  }
  if (fields["volname"] == "" || fields["host"] == "") return std::unexpected(Refusal::usage());
  if (verb == "config") return parse_georep_config(rest, std::move(fields));
  fields["force"] = take_last_word(rest, verb == "delete" ? "reset-sync-time" : "force");
  if (verb == "create") {
    // There is no ssh, so its port and its keys are not needed.
    const bool pushes_keys = take_last_word(rest, "push-pem");
    fields["no_verify"] = !pushes_keys && take_last_word(rest, "no-verify");
    if (rest.size() == 2 && rest[0] == "ssh-port" && parse_count(rest[1], 65535)) {
      fields["ignored"].push_back("ssh-port");
      rest = {};
    }
    if (pushes_keys) fields["ignored"].push_back("push-pem");
  }
  if (!rest.empty()) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::volume_geo_replication, std::move(fields));
}

Parsed parse_geo_replication(Session& session, Args args) {
  // A volume may have the name of a verb, so the latest possible position counts.
  const auto is_verb = [&](std::size_t at) {
    return at < args.size() && std::ranges::find(georep_verbs, args[at]) != georep_verbs.end();
  };
  const std::size_t at = is_verb(2) && args[1].contains(':') ? 2
                         : is_verb(1)                        ? 1
                         : is_verb(0)                        ? 0
                                                             : 2;
  if (!is_verb(at)) return std::unexpected(Refusal::usage());
  const bool has_url = at == 2 || (at == 1 && args[0].contains(':'));
  nlohmann::json fields = {{"verb", args[at]},
                           {"volname", at > (has_url ? 1U : 0U) ? args[0] : ""},
                           {"host", ""},
                           {"secondary", ""},
                           {"force", false}};
  if (has_url) {
    std::string_view url = args[at - 1];
    if (url.starts_with("ssh://")) url.remove_prefix(6);
    url.remove_prefix(url.find('@') + 1);  // the user has no meaning without ssh
    const std::size_t separator = url.rfind("::");
    if (separator == std::string_view::npos || separator == 0 || separator + 2 == url.size())
      return std::unexpected(Refusal::failure("Invalid secondary url: " + args[at - 1] +
                                              "\nWrite it as HOST::VOLUME"));
    fields["host"] = url.substr(0, separator);
    fields["secondary"] = url.substr(separator + 2);
  }
  const Args rest = args.subspan(at + 1);
  if (args[at] == "accept" || args[at] == "promote")
    return parse_secondary_verb(session, args[at], rest, std::move(fields));
  return parse_session_verb(args[at], rest, std::move(fields));
}

}  // namespace

std::span<const Command> volume_feature_commands() {
  static constexpr Command commands[] = {
      {.words = "volume geo-replication",
       .usage = pattern::volume_geo_replication,
       .parse = parse_geo_replication,
       .show = show_geo_replication},
  };
  return commands;
}

}  // namespace ashlar::cli
