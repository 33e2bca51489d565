// The commands volume quota and volume inode-quota.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/quota.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"
#include "core/options.h"

namespace ashlar::cli {
namespace {

struct QuotaVerb {
  enum class Form : std::uint8_t { bare, setting, limit, removal, listing };
  std::string_view word;
  Form form = Form::bare;
  std::string_view kind = "directory";
  bool is_objects = false;
};

constexpr auto quota_verbs = [] {
  using enum QuotaVerb::Form;
  return std::to_array<QuotaVerb>({{"enable"},
                                   {"disable"},
                                   {"recount"},
                                   {"alert-time", setting},
                                   {"soft-timeout", setting},
                                   {"hard-timeout", setting},
                                   {"default-soft-limit", setting},
                                   {"limit-usage", limit},
                                   {"limit-objects", limit, "directory", true},
                                   {"remove", removal},
                                   {"remove-objects", removal, "directory", true},
                                   {"list", listing},
                                   {"list-objects", listing, "directory", true},
                                   {"limit-user", limit, "user"},
                                   {"limit-user-objects", limit, "user", true},
                                   {"remove-user", removal, "user"},
                                   {"remove-user-objects", removal, "user", true},
                                   {"list-users", listing, "user"},
                                   {"list-user-objects", listing, "user", true},
                                   {"limit-group", limit, "group"},
                                   {"limit-group-objects", limit, "group", true},
                                   {"remove-group", removal, "group"},
                                   {"remove-group-objects", removal, "group", true},
                                   {"list-groups", listing, "group"},
                                   {"list-group-objects", listing, "group", true}});
}();

/// An abbreviation of one of GlusterFS's verbs keeps its meaning.
const QuotaVerb* find_quota_verb(std::string_view word) {
  std::vector<std::string_view> words;
  for (const QuotaVerb& verb : quota_verbs) {
    if (verb.word == word) return &verb;
    if (verb.kind == "directory") words.push_back(verb.word);
  }
  const auto found = std::ranges::find(quota_verbs, keyword(word, words), &QuotaVerb::word);
  return found == quota_verbs.end() ? nullptr : &*found;
}

/// The command's usage has only GlusterFS's forms, so the forms for owners print their own.
std::unexpected<Refusal> quota_misuse(const QuotaVerb& verb, std::string_view line = {}) {
  if (verb.kind == "directory") return std::unexpected(Refusal::usage(line));
  return std::unexpected(
      Refusal::failure(fmt::format("{}{}\nUsage:\n{}\n{}\n{}\n{}\n", line, line.empty() ? "" : "\n",
                                   pattern::quota_limit_owner, pattern::quota_limit_owner_objects,
                                   pattern::quota_remove_owner, pattern::quota_list_owners)));
}

std::optional<std::int64_t> parse_hard_limit(const std::string& word, bool is_objects) {
  std::optional<std::int64_t> value = parse_count(word, INT64_MAX);
  if (const Result<Size> size = option_text::parse_size(word);
      !value && !is_objects && size && size->bytes <= INT64_MAX)
    value = static_cast<std::int64_t>(size->bytes);
  return value == 0 ? std::nullopt : value;
}

/// `words` follow the verb: a name, and for a limit its value and perhaps a percentage.
Parsed parse_quota_limit(const QuotaVerb& verb, Args words, nlohmann::json args) {
  const bool sets = verb.form == QuotaVerb::Form::limit;
  if (sets ? words.size() < 2 || words.size() > 3 : words.size() != 1) return quota_misuse(verb);
  const std::optional<std::int64_t> hard = sets ? parse_hard_limit(words[1], verb.is_objects) : 0;
  if (!hard)
    return quota_misuse(
        verb, verb.is_objects
                  ? "Please enter an integer value in the range 1 - 9223372036854775807"
                  : "Please enter an integer value in the range of (1 - 9223372036854775807)");
  std::optional<std::int64_t> percent = -1;
  if (words.size() == 3) {
    std::string_view digits = words[2];
    if (digits.ends_with('%')) digits.remove_suffix(1);
    percent = parse_count(digits, 100);
  }
  if (!percent) return quota_misuse(verb, "Please enter a correct value in the range of 0 to 100");
  args["action"] = "limit";
  args["names"] = Words{words[0]};
  args["hard"] = *hard;
  args["soft_percent"] = *percent;
  return request(cli_protocol::op::volume_quota, std::move(args));
}

Parsed parse_quota_setting(const QuotaVerb& verb, Args words, nlohmann::json args) {
  if (words.size() != 1) return quota_misuse(verb);
  // glusterd checks the range.
  if (verb.word != "default-soft-limit" && !option_text::parse_seconds(words[0]))
    return quota_misuse(verb,
                        fmt::format("Invalid argument {}. Please enter a valid string", words[0]));
  args["value"] = words[0];
  return request(cli_protocol::op::volume_quota, std::move(args));
}

Parsed parse_quota(Session& session, Args args) {
  using enum QuotaVerb::Form;
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const QuotaVerb* const verb = find_quota_verb(args[1]);
  if (verb == nullptr) {
    Refusal refusal;
    refusal.out = fmt::format("Invalid quota option : {}\n", args[1]);
    return std::unexpected(std::move(refusal));
  }
  const Args words = args.subspan(2);
  nlohmann::json fields = {{"volname", args[0]}, {"action", verb->word}};
  if (verb->form == setting) return parse_quota_setting(*verb, words, std::move(fields));
  if (verb->form == bare) {
    if (!words.empty()) return quota_misuse(*verb);
    if (verb->word == "disable" &&
        !session.confirm(
            "Disabling quota will delete all the quota configuration. Do you want to continue?"))
      return std::unexpected(Refusal::declined());
    return request(cli_protocol::op::volume_quota, std::move(fields));
  }
  const Args names = verb->form == listing || words.empty() ? words : words.first(1);
  const auto is_relative = [](const std::string& path) { return !path.starts_with('/'); };
  if (verb->kind == "directory" && std::ranges::any_of(names, is_relative))
    return quota_misuse(*verb, "Please enter absolute path");
  fields["kind"] = verb->kind;
  fields["objects"] = verb->is_objects;
  if (verb->form != listing) return parse_quota_limit(*verb, words, std::move(fields));
  fields["names"] = Words(names.begin(), names.end());
  return request(cli_protocol::op::volume_quota_list, std::move(fields));
}

Parsed parse_inode_quota(Session&, Args args) {
  if (args.size() != 2 || args[1] != "enable") return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::volume_inode_quota, {{"volname", args[0]}});
}

}  // namespace

std::span<const Command> volume_quota_commands() {
  static constexpr Command commands[] = {
      {.words = "volume quota",
       .usage = pattern::quota_usage,
       .parse = parse_quota,
       .show = show_quota},
      {.words = "volume inode-quota",
       .usage = pattern::inode_quota,
       .parse = parse_inode_quota,
       .show = show_quota},
  };
  return commands;
}

}  // namespace ashlar::cli
