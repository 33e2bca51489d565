// The command grammar: finds the command that a list of possibly abbreviated words names.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/command.h"

namespace ashlar::cli {

class WordTree {
 public:
  /// The grammar of the gluster command.
  static const WordTree& grammar();

  struct Found {
    const Command* command;
    Args args;
  };
  /// `position` is that of the first unknown or ambiguous word. `incomplete` means that the words
  /// are only the beginning of a command.
  struct NotFound {
    std::size_t position;
    bool incomplete;
  };
  /// The command that `words` name. Each word may be abbreviated to an unambiguous prefix.
  std::expected<Found, NotFound> find(Args words) const;

  /// The words that may follow `before` and start with `prefix`, sorted.
  std::vector<std::string> completions(Args before, std::string_view prefix) const;

  std::span<const Command* const> commands() const { return commands_; }

 private:
  WordTree();
  struct Step;
  Step step(std::span<const Command* const> candidates, std::size_t depth,
            std::string_view word) const;

  std::vector<const Command*> commands_;
};

/// The one of `choices` that `word` equals or is an unambiguous prefix of; empty when none is.
std::string_view keyword(std::string_view word, std::span<const std::string_view> choices);

}  // namespace ashlar::cli
