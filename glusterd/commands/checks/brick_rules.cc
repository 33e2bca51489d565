// The number, names and placement of the bricks of volume create and add-brick.
#include "glusterd/commands/checks/brick_rules.h"

#include <fmt/format.h>

#include <string>

#include "core/log/log_text.h"
#include "glusterd/state/apply.h"

namespace ashlar::glusterd {

Outcome<Void> check_brick_count(std::size_t count) {
  constexpr std::size_t bricks_max = 4096;
  if (count <= bricks_max) return Void{};
  return refuse(fmt::format("a volume may have at most {} bricks, not {}; use several volumes",
                            bricks_max, count));
}

Outcome<Void> check_brick_characters(std::string_view name) {
  const std::string shown = escape_for_log(name);
  if (shown == name && !name.ends_with(' ')) return Void{};
  return refuse(
      fmt::format("brick '{}' ends in a blank or contains a control character; remove it", shown));
}

bool is_well_placed_stripe(const Volume& volume, const std::vector<Brick>& bricks) {
  return volume.stripe > 1 && set_size(volume) > 1 &&
         check_order(volume, set_size(volume), bricks).has_value();
}

}  // namespace ashlar::glusterd
