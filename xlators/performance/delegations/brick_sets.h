// The sets of bricks that can do without some of their bricks.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::delegation {

/// A delegation needs so many bricks of each set that every change has to reach one of them.
class BrickSets {
 public:
  /// option  words of the form COUNT:BRICK,BRICK,... Any brick that it does not name is needed.
  /// bricks  the names of all bricks; the other functions number them in this order
  /// errors  inval, naming the word
  static Result<BrickSets> parse(std::string_view option, std::span<const std::string_view> bricks);

  /// Whether the brick's set can do without a brick.
  bool has_spare(std::size_t brick) const { return spares_[set_of_[brick]] > 0; }
  bool are_enough(const std::function<bool(std::size_t brick)>& is_present) const;

  friend bool operator==(const BrickSets&, const BrickSets&) = default;

 private:
  std::vector<std::size_t> set_of_;  ///< By brick. Set 0 has the bricks that are all needed.
  std::vector<std::size_t> spares_;  ///< By set.
};

}  // namespace ashlar::delegation
