// Matches and completes words against the literal words of all commands.
#include "cli/shell/words.h"

#include <algorithm>
#include <set>

#include "core/text/text_parts.h"

namespace ashlar::cli {
namespace {

/// The literal word at `depth` of a command; empty if the command has fewer words.
std::string_view word_at(const Command& command, std::size_t depth) {
  std::string_view rest = command.words;
  while (depth-- > 0) take_until(rest, ' ');
  return take_until(rest, ' ');
}

/// Commands that were added when scripts could already abbreviate others with the same first
/// letters. Such an abbreviation keeps its meaning: "volume a" is "volume add-brick".
constexpr std::string_view later_commands[] = {"health",
                                               "peer replace",
                                               "snapshot diff",
                                               "snapshot schedule",
                                               "system:: check-classic",
                                               "volume audit",
                                               "volume qos",
                                               "volume s3",
                                               "volume spare",
                                               "volume provisioner",
                                               "volume check",
                                               "volume class",
                                               "health mute",
                                               "health unmute",
                                               "peer rename",
                                               "volume allow",
                                               "volume disallow",
                                               "volume authorize"};

}  // namespace

/// The result of matching one more word.
struct WordTree::Step {
  std::vector<const Command*> candidates;  ///< commands that continue with the word
  const Command* complete = nullptr;       ///< the command that needs no further word
};

WordTree::Step WordTree::step(std::span<const Command* const> candidates, std::size_t depth,
                              std::string_view word) const {
  Step result;
  std::set<std::string_view> matching, earlier;
  for (const Command* command : candidates) {
    const std::string_view next = word_at(*command, depth);
    if (next.empty()) result.complete = command;
    if (word.empty() || !next.starts_with(word)) continue;
    matching.insert(next);
    if (std::ranges::count(later_commands, command->words) == 0) earlier.insert(next);
  }
  if (!matching.contains(word) && !earlier.empty()) matching = earlier;
  // "volume au" meant "volume audit" before there was "volume authorize".
  if (matching.contains("audit")) matching.erase("authorize");
  std::string_view chosen;
  if (matching.contains(word)) chosen = word;
  // Where an argument may follow, abbreviations do not count: a volume may be called "h".
  else if (matching.size() == 1 && result.complete == nullptr)
    chosen = *matching.begin();
  if (chosen.empty()) return result;
  for (const Command* command : candidates)
    if (word_at(*command, depth) == chosen) result.candidates.push_back(command);
  return result;
}

std::expected<WordTree::Found, WordTree::NotFound> WordTree::find(Args words) const {
  std::vector<const Command*> candidates = commands_;
  for (std::size_t depth = 0; depth < words.size(); ++depth) {
    Step next = step(candidates, depth, words[depth]);
    if (next.candidates.empty()) {
      if (next.complete != nullptr) return Found{next.complete, words.subspan(depth)};
      return std::unexpected(NotFound{.position = depth, .incomplete = false});
    }
    candidates = std::move(next.candidates);
  }
  const Step end = step(candidates, words.size(), {});
  if (end.complete != nullptr) return Found{end.complete, words.subspan(words.size())};
  return std::unexpected(NotFound{.position = words.size(), .incomplete = true});
}

std::vector<std::string> WordTree::completions(Args before, std::string_view prefix) const {
  std::vector<const Command*> candidates = commands_;
  for (std::size_t depth = 0; depth < before.size(); ++depth)
    candidates = step(candidates, depth, before[depth]).candidates;
  std::set<std::string> found;
  for (const Command* command : candidates) {
    const std::string_view next = word_at(*command, before.size());
    if (!next.empty() && next.starts_with(prefix)) found.emplace(next);
  }
  return {found.begin(), found.end()};
}

WordTree::WordTree() {
  for (const std::span<const Command> group :
       {doctor_commands(),         health_commands(),         console_commands(),
        global_commands(),         peer_commands(),           peer_setting_commands(),
        peer_stop_commands(),      snapshot_commands(),       snapshot_config_commands(),
        system_commands(),         volume_audit_commands(),   volume_bitrot_commands(),
        volume_brick_commands(),   volume_check_commands(),   volume_class_commands(),
        volume_feature_commands(), volume_heal_commands(),    volume_lifecycle_commands(),
        volume_option_commands(),  volume_profile_commands(), volume_maintenance_commands(),
        volume_salvage_commands(), volume_spare_commands(),   volume_view_commands(),
        volume_quota_commands(),   volume_s3_commands(),      volume_provisioner_commands(),
        volume_qos_commands(),     credential_commands()})
    for (const Command& command : group) commands_.push_back(&command);
}

const WordTree& WordTree::grammar() {
  static const WordTree tree;
  return tree;
}

std::string_view keyword(std::string_view word, std::span<const std::string_view> choices) {
  if (word.empty()) return {};
  if (std::ranges::find(choices, word) != choices.end()) return word;
  std::string_view found;
  for (const std::string_view choice : choices) {
    if (!choice.starts_with(word)) continue;
    if (!found.empty()) return {};
    found = choice;
  }
  return found;
}

}  // namespace ashlar::cli
