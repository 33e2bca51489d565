// Checkpoint: how far the crawl of a rebalance process has come. See docs/internals/rebalance.md.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "protocol/cluster/remaining_files.h"

namespace ashlar::distribute {

/// A directory is identified by its *position*: the sort keys of the names on its path, each
/// followed by a NUL. Positions compare in the order of a depth-first walk. The root's is empty.
struct Checkpoint {
  /// Greater than the position of any directory.
  static constexpr std::string_view end = "\xff";

  std::string task = {};
  std::string crawl = {};  ///< Describes the crawl for which the other members are valid.
  std::uint32_t commit_hash = 0;
  std::string next = {};               ///< All directories before this position have been visited.
  std::set<std::string> further = {};  ///< The visited ones from `next` on.
  /// The counters of the visited directories.
  std::uint64_t scanned = 0, failures = 0, skipped = 0, found_on_decommissioned = 0;
  remaining_files::Groups remaining = {};

  bool has_visited(const std::string& position) const {
    return position < next || further.contains(position);
  }
  bool has_visited_tree(const std::string& position) const {
    return position < next && !next.starts_with(position);
  }
  /// Records that all directories before `position` have been visited.
  void advance_to(std::string_view position);

  std::string encode() const;
  /// Returns nothing if the text is damaged or has another format.
  static std::optional<Checkpoint> decode(std::string_view text);
};

}  // namespace ashlar::distribute
