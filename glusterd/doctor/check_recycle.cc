// Doctor checks of the recycle bins that this node expires.
#include <fmt/format.h>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_recycle(const NodeFacts& facts, Findings& all) {
  for (const RecycleFacts& bin : facts.recycle_bins) {
    Findings findings = all.about(bin.volume);
    if (!bin.is_up || !bin.error.empty())
      findings.problem(coded("recycle-down"),
                       fmt::format("the recycle bin of volume {} does not expire: {}", bin.volume,
                                   bin.is_up ? bin.error : "its daemon is not running"),
                       fmt::format("See {}-recycled.log in the log directory", bin.volume));
    if (bin.was_short_of_space)
      findings.warning(
          coded("recycle-early"),
          fmt::format("volume {} was short of space within the last day, so deleted files "
                      "expire early",
                      bin.volume),
          "Free space or add bricks, or lower features.recycle-min-free");
  }
  if (!facts.recycle_bins.empty())
    all.otherwise_good("recycle", "deleted files stay for their full time");
}

}  // namespace ashlar::glusterd
