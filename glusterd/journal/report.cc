// Doctor checks of the change journals of this node's bricks.
#include <fmt/format.h>

#include <cstdint>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_journals(const NodeFacts& facts, Findings& all) {
  constexpr std::uint64_t day_s = std::uint64_t{24} * 3600;
  bool has_any = false;
  for (const BrickFacts& brick : facts.bricks) {
    if (!brick.journal) continue;
    has_any = true;
    Findings findings = all.about(brick.volume);
    const JournalFacts& journal = *brick.journal;
    if (journal.is_failing)
      findings.problem(coded("journal-failing"),
                       fmt::format("brick {} cannot write its change journal", brick.name),
                       "Its log has the reason: check its disk and its free space");
    else if (journal.bytes > journal.bytes_max / 4 * 3 && journal.age_s < day_s)
      findings.warning(
          coded("journal-short"),
          fmt::format("the change journal of brick {} holds less than a day of changes",
                      brick.name),
          fmt::format("Raise changelog.max-size of volume {}, or daily backups will have to scan "
                      "the brick",
                      brick.volume));
  }
  if (has_any) all.otherwise_good("journal", "all bricks write their change journals");
}

}  // namespace ashlar::glusterd
