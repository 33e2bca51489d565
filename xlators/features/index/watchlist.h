// Watchlist selects the xattrs that features/index tracks.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "core/text/text_parts.h"

namespace ashlar {

/// A comma-separated list of prefixes of the xattrs whose counters show that an object needs heal.
class Watchlist {
 public:
  Watchlist() = default;
  explicit Watchlist(std::string_view list) {
    while (!list.empty()) add(take_until(list, ','));
  }
  bool empty() const { return prefixes_.empty(); }
  bool includes(std::string_view key) const {
    return std::ranges::any_of(prefixes_, [&](const auto& one) { return key.starts_with(one); });
  }

 private:
  void add(std::string_view prefix) {
    const std::size_t first = prefix.find_first_not_of(" \t");
    if (first == std::string_view::npos) return;
    prefixes_.emplace_back(prefix.substr(first, prefix.find_last_not_of(" \t") + 1 - first));
  }
  std::vector<std::string> prefixes_;
};

}  // namespace ashlar
