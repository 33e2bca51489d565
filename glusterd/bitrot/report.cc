// Doctor checks of the block checksums and the scrubbers of this node's bricks.
#include <fmt/format.h>

#include <string>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_checksums(const NodeFacts& facts, Findings& all) {
  bool has_any = false;
  for (const BrickFacts& brick : facts.bricks) {
    if (!brick.checksums) continue;
    has_any = true;
    Findings findings = all.about(brick.volume);
    const ChecksumFacts& found = *brick.checksums;
    const auto run = [&](const char* words) {
      return fmt::format("'gluster volume bitrot {} {}'", brick.volume, words);
    };
    if (!found.is_enabled) {
      findings.problem(coded("checksums-off"),
                       fmt::format("brick {} does not keep checksums", brick.name),
                       "Its log has the reason: check its disk");
      continue;
    }
    if (found.damaged_files > 0)
      findings.problem(
          coded("corrupted-files"),
          fmt::format("brick {} has {} corrupted files", brick.name, found.damaged_files),
          run("scrub status") +
              " lists them. Check the disk, and restore from a backup what self-heal does not "
              "repair");
    else if (found.repaired_blocks > 0)
      findings.warning(coded("blocks-repaired"),
                       fmt::format("brick {} has had {} corrupted blocks, which are repaired",
                                   brick.name, found.repaired_blocks),
                       "Check the disk, and replace it if the number grows");
    if (found.is_paused)
      findings.warning(coded("scrub-paused"),
                       fmt::format("the scrubber of brick {} is paused", brick.name),
                       "Run " + run("scrub resume"));
    else if (found.is_renewing)
      findings.warning(coded("checksums-incomplete"),
                       fmt::format("brick {} is still computing checksums", brick.name),
                       "Wait, or run " + run("scrub-throttle aggressive"));
    else if (found.is_overdue)
      findings.warning(
          coded("scrub-overdue"),
          fmt::format("the scrub of brick {} takes longer than its period", brick.name),
          "Run " + run("scrub-throttle normal"));
    else if (found.unprotected_files > 0)
      findings.warning(coded("checksums-incomplete"),
                       fmt::format("{} files of brick {} have no checksums",
                                   found.unprotected_files, brick.name),
                       "Its log has the reason. Remove that, then run " + run("scrub ondemand"));
  }
  if (has_any) all.otherwise_good("checksums", "no brick knows of a corrupted block");
}

}  // namespace ashlar::glusterd
