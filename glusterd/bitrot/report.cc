// Collects, checks and exports the state of the checksums and the scrubbers of this node's bricks.
#include <fmt/format.h>

#include <string>

#include "glusterd/bitrot/bitrot.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void Bitrot::collect(Services& services, NodeFacts& facts) {
  bricks_.collect(facts, [&](const BrickFacts& brick) -> std::optional<ChecksumFacts> {
    if (!has_option(services, brick, "features.bitrot")) return std::nullopt;
    const auto status = ask_brick(services, brick, msg::node_bitrot, {{"action", "status"}});
    if (!status) return std::nullopt;
    const bool is_renewing = number_in(*status, "renewing") != 0;
    if (number_in(*status, "paused") == 0 && (is_renewing || number_in(*status, "scrubbing") != 0))
      facts.walks.push_back({brick.volume, is_renewing ? "checksumming" : "scrub",
                             number_in(*status, "permille"), number_in(*status, "seconds_left")});
    return ChecksumFacts{.is_enabled = number_in(*status, "enabled") != 0,
                         .is_paused = number_in(*status, "paused") != 0,
                         .is_renewing = is_renewing,
                         .is_overdue = number_in(*status, "overdue") != 0,
                         .damaged_files = number_in(*status, "damaged_files"),
                         .unprotected_files = number_in(*status, "unprotected_files"),
                         .found_blocks = number_in(*status, "found_blocks"),
                         .repaired_blocks = number_in(*status, "repaired_blocks"),
                         .last_scrub_s = number_in(*status, "last_end_s")};
  });
}

void Bitrot::check(Services&, const NodeFacts& facts, Findings& all) {
  bool has_any = false;
  for (const BrickFacts& brick : facts.bricks) {
    if (bricks_.find(brick) == nullptr) continue;
    has_any = true;
    Findings findings = all.about(brick.volume);
    const ChecksumFacts& found = *bricks_.find(brick);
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
    else if (found.is_renewing && found.is_overdue)
      findings.warning(coded("checksums-incomplete"),
                       fmt::format("brick {} is still computing checksums", brick.name),
                       "Wait, or run " + run("scrub-throttle aggressive"));
    else if (found.is_overdue)
      findings.warning(
          coded("scrub-overdue"),
          fmt::format("the scrub of brick {} takes longer than its period", brick.name),
          "Run " + run("scrub-throttle normal"));
    else if (found.unprotected_files > 0 && !found.is_renewing)
      findings.warning(coded("checksums-incomplete"),
                       fmt::format("{} files of brick {} have no checksums",
                                   found.unprotected_files, brick.name),
                       "Its log has the reason. Remove that, then run " + run("scrub ondemand"));
  }
  if (has_any) all.otherwise_good("checksums", "no brick knows of a corrupted block");
}

void Bitrot::add_metrics(Services&, const NodeFacts& facts, MetricsText& out) const {
  bricks_.add_metric(out, facts, "ashlar_brick_corrupted_files",
                     "Files with a corrupted block that is not repaired.",
                     &ChecksumFacts::damaged_files);
  bricks_.add_metric(out, facts, "ashlar_brick_corrupted_blocks_total",
                     "Corrupted blocks that the brick has found.", &ChecksumFacts::found_blocks);
  bricks_.add_metric(out, facts, "ashlar_brick_repaired_blocks_total",
                     "Corrupted blocks that were rewritten.", &ChecksumFacts::repaired_blocks);
  bricks_.add_metric(out, facts, "ashlar_brick_computing_checksums",
                     "Whether the brick is computing missing checksums.",
                     &ChecksumFacts::is_renewing);
  bricks_.add_metric(out, facts, "ashlar_brick_last_scrub_timestamp_seconds",
                     "When the last scrub ended; 0 if none has.", &ChecksumFacts::last_scrub_s);
}

}  // namespace ashlar::glusterd
