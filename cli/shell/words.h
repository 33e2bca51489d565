// The tree of words that commands are made of (`spec/cli.md` §2).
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
  /// Position of the first word that fits nowhere or in several places; `incomplete` when the
  /// words are a beginning that needs more.
  struct NotFound {
    std::size_t position;
    bool incomplete;
  };
  /// The command that `words` name, each word possibly shortened to a prefix of its own.
  std::expected<Found, NotFound> find(Args words) const;

  /// The words that may stand after `before` and start with `prefix`, sorted.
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
