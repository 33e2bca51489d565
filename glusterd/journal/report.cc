// Collects, checks and exports the state of the change journals of this node's bricks.
#include <fmt/format.h>

#include <cstdint>

#include "glusterd/journal/journal.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void ChangeJournals::collect(Services& services, NodeFacts& facts) {
  bricks_.collect(facts, [&](const BrickFacts& brick) -> std::optional<JournalFacts> {
    if (!has_option(services, brick, "changelog.changelog")) return std::nullopt;
    const auto status = ask_brick(services, brick, msg::brick_status, {{"what", "journal"}});
    if (!status) return std::nullopt;
    return JournalFacts{.is_failing = number_in(*status, "failing") != 0,
                        .records = number_in(*status, "records"),
                        .gaps = number_in(*status, "gaps"),
                        .bytes = number_in(*status, "bytes"),
                        .bytes_max = number_in(*status, "bytes_max"),
                        .age_s = number_in(*status, "age_s")};
  });
}

void ChangeJournals::check(Services&, const NodeFacts& facts, Findings& all) {
  constexpr std::uint64_t day_s = std::uint64_t{24} * 3600;
  bool has_any = false;
  for (const BrickFacts& brick : facts.bricks) {
    if (bricks_.find(brick) == nullptr) continue;
    has_any = true;
    Findings findings = all.about(brick.volume);
    const JournalFacts& journal = *bricks_.find(brick);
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

void ChangeJournals::add_metrics(Services&, const NodeFacts& facts, MetricsText& out) const {
  bricks_.add_metric(out, facts, "ashlar_brick_journal_failing",
                     "Whether the change journal cannot be written.", &JournalFacts::is_failing);
  bricks_.add_metric(out, facts, "ashlar_brick_journal_records_total",
                     "Records that the brick has added to its journal.", &JournalFacts::records);
  bricks_.add_metric(out, facts, "ashlar_brick_journal_gaps_total",
                     "Gaps in the journal since the brick started.", &JournalFacts::gaps);
  bricks_.add_metric(out, facts, "ashlar_brick_journal_bytes", "Size of the change journal.",
                     &JournalFacts::bytes);
  bricks_.add_metric(out, facts, "ashlar_brick_journal_age_seconds",
                     "How far the change journal reaches back.", &JournalFacts::age_s);
}

}  // namespace ashlar::glusterd
