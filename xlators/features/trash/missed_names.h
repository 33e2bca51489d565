// MissedNames: keeps the numbering of names in the trash equal on the bricks of a set.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>

#include "core/iatt.h"

namespace ashlar::trash {

/// Files of one path that are kept in the same second get consecutive numbers. A brick that has
/// failed to keep one must skip its number. Otherwise it would give the next file the name under
/// which the other bricks have the previous one.
class MissedNames {
 public:
  struct Attempt {
    std::string key;
    std::size_t names_to_skip = 0;
  };

  /// The attempt counts as failed unless `succeeded` follows.
  Attempt begin(std::string_view path, FileTime when) {
    Attempt attempt{.key = fmt::format("{} {}", when.sec, path)};
    attempt.names_to_skip = static_cast<std::size_t>(std::ranges::count(keys_, attempt.key));
    if (keys_.size() == keys_max) keys_.pop_front();
    keys_.push_back(attempt.key);
    return attempt;
  }
  void succeeded(const Attempt& attempt) {
    if (const auto found = std::ranges::find(keys_, attempt.key); found != keys_.end())
      keys_.erase(found);
  }

 private:
  static constexpr std::size_t keys_max = 1024;

  std::deque<std::string> keys_;
};

}  // namespace ashlar::trash
