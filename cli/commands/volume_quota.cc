// The commands volume quota and volume inode-quota.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/quota.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"
#include "core/text/units.h"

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

/// Adds an example to GlusterFS's refusal of `word`. Scripts compare the whole output, so it stays
/// unchanged for them unless the word is an attempt at a number with a unit.
std::string with_example(const Session& session, std::string_view refusal, std::string_view word,
                         std::string_view example) {
  const units::Quantity typed = units::split(word);
  if (!session.is_interactive() &&
      (typed.number.empty() || parse_count(word, INT64_MAX) || word.starts_with('-')))
    return std::string(refusal);
  return fmt::format("{}\nGive {}.", refusal, example);
}

/// Returns 0 if the word is not a limit.
std::int64_t parse_hard_limit(const std::string& word, bool is_objects) {
  if (is_objects) return parse_count(word, INT64_MAX).value_or(0);
  const std::uint64_t bytes = units::parse_size(word).value_or(0);
  return bytes <= INT64_MAX ? static_cast<std::int64_t>(bytes) : 0;
}

/// `words` follow the verb: a name, and for a limit its value and perhaps a percentage.
Parsed parse_quota_limit(const Session& session, const QuotaVerb& verb, Args words,
                         nlohmann::json args) {
  const bool sets = verb.form == QuotaVerb::Form::limit;
  if (sets ? words.size() < 2 || words.size() > 3 : words.size() != 1) return quota_misuse(verb);
  const std::int64_t hard = sets ? parse_hard_limit(words[1], verb.is_objects) : 0;
  if (sets && hard == 0) {
    const char* const refusal =
        verb.is_objects ? "Please enter an integer value in the range 1 - 9223372036854775807"
                        : "Please enter an integer value in the range of (1 - 9223372036854775807)";
    const char* const example =
        verb.is_objects ? "a count such as 10000" : "a size such as 500MB, 1.5GB or 2TiB";
    return quota_misuse(verb, with_example(session, refusal, words[1], example));
  }
  const Result<std::int64_t> percent =
      words.size() == 3 ? units::parse_whole_percent(words[2]) : Result<std::int64_t>(-1);
  if (!percent)
    return quota_misuse(
        verb, with_example(session, "Please enter a correct value in the range of 0 to 100",
                           words[2], percent.error().detail));
  args["action"] = "limit";
  args["names"] = Words{words[0]};
  args["hard"] = hard;
  args["soft_percent"] = *percent;
  return request(cli_protocol::op::volume_quota, std::move(args));
}

Parsed parse_quota_setting(const Session& session, const QuotaVerb& verb, Args words,
                           nlohmann::json args) {
  if (words.size() != 1) return quota_misuse(verb);
  // glusterd checks the range.
  if (const Result<double> time = units::parse_duration(words[0]);
      verb.word != "default-soft-limit" && !time) {
    const std::string refusal =
        fmt::format("Invalid argument {}. Please enter a valid string", words[0]);
    return quota_misuse(verb, with_example(session, refusal, words[0], time.error().detail));
  }
  args["value"] = words[0];
  return request(cli_protocol::op::volume_quota, std::move(args));
}

Parsed parse_quota(Session& session, Args args) {
  using enum QuotaVerb::Form;
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const QuotaVerb* const verb = find_quota_verb(args[1]);
  if (verb == nullptr)
    return std::unexpected(Refusal::usage_after(fmt::format("Invalid quota option : {}", args[1])));
  const Args words = args.subspan(2);
  nlohmann::json fields = {{"volname", args[0]}, {"action", verb->word}};
  if (verb->form == setting) return parse_quota_setting(session, *verb, words, std::move(fields));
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
  if (verb->form != listing) return parse_quota_limit(session, *verb, words, std::move(fields));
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
