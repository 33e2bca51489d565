// Parses the option "spare-bricks", and counts the missing bricks of each set.
#include "brick_sets.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "core/options.h"
#include "core/text/text_parts.h"

namespace ashlar::delegation {

Result<BrickSets> BrickSets::parse(std::string_view option,
                                   std::span<const std::string_view> bricks) {
  BrickSets sets;
  sets.set_of_.resize(bricks.size());
  sets.spares_ = {0};
  while (!option.empty()) {
    const std::string_view word = take_until(option, ' ');
    const auto refuse = [&] {
      return fail(Errno::inval, {},
                  fmt::format("option spare-bricks has \"{}\": write COUNT:BRICK,BRICK,... with "
                              "the names of more than twice COUNT subvolumes",
                              word));
    };
    std::string_view names = word;
    const std::int64_t spare = option_text::parse_int(take_until(names, ':')).value_or(-1);
    std::int64_t size = 0;
    for (; !names.empty(); ++size) {
      const auto found = std::ranges::find(bricks, take_until(names, ','));
      if (found == bricks.end()) return refuse();
      sets.set_of_[static_cast<std::size_t>(found - bricks.begin())] = sets.spares_.size();
    }
    if (spare < 0 || spare >= (size + 1) / 2) return refuse();
    sets.spares_.push_back(static_cast<std::size_t>(spare));
  }
  return sets;
}

bool BrickSets::are_enough(const std::function<bool(std::size_t brick)>& is_present) const {
  std::vector<std::size_t> missing(spares_.size());
  for (std::size_t brick = 0; brick < set_of_.size(); ++brick)
    if (!is_present(brick) && ++missing[set_of_[brick]] > spares_[set_of_[brick]]) return false;
  return true;
}

}  // namespace ashlar::delegation
