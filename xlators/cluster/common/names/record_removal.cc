// Tells the bricks the outcomes of changes, and when they may remove the records.
//
// A brick without a record answers that it has not carried out the change. A record may therefore
// go only when every brick that may have carried it out knows the outcome.
#include <algorithm>
#include <chrono>
#include <mutex>
#include <span>

#include "core/runtime/reached.h"
#include "xlators/cluster/common/names/name_agreement.h"

namespace ashlar::cluster {

void NameAgreement::end(const name_votes::Change& change, ChildSet targets, Outcome outcome) {
  running_.erase(change.sequence);
  evaluating_.erase(change.sequence);
  ended_.push_back({{change.id, outcome}, targets});
  if (outcome == Outcome::committed)
    for (const std::size_t child : targets) links_.at(child).unsent.push_back({change.id, outcome});
  changed_.notify_all();
  if (!nursery_.is_closing() && !std::exchange(has_reporter_, true))
    nursery_.spawn([this] { report_while_needed(); });
}

/// Other clients may be waiting for an outcome that no later request has carried, but nothing waits
/// for the removal of a record. A busy client therefore sends few reports.
void NameAgreement::report_while_needed() {
  constexpr Nanos outcome_delay = std::chrono::milliseconds(20);
  constexpr Nanos removal_delay = std::chrono::seconds(1);
  constexpr std::size_t batch_max = 256;
  const auto is_unsent = [this](const Ended& one) {
    return one.decision.outcome != Outcome::committed ||
           std::ranges::any_of(links_, [&](const Link& link) {
             return std::ranges::count(link.unsent, one.decision.id, &name_votes::Decision::id) > 0;
           });
  };
  while ((!ended_.empty() || !obsolete_.empty()) && !this_fiber::stopping()) {
    const Nanos due_at = group_.lane().now() + removal_delay;
    for (std::size_t sent = 0; sent < batch_max && group_.lane().now() < due_at;) {
      changed_.wait_until([&] { return ended_.size() > sent; }, due_at);
      const std::size_t waiting = ended_.size();
      if (this_fiber::sleep_for(outcome_delay) == Wake::canceled) break;
      // catch_up() may have reported meanwhile.
      const auto overdue = std::span(ended_).first(std::min(waiting, ended_.size()));
      if (sent >= overdue.size() || std::ranges::any_of(overdue.subspan(sent), is_unsent)) break;
      sent = overdue.size();
    }
    report();
  }
  has_reporter_ = false;
}

/// If a brick misses the notice, the records are left to collect(). cost  1 round trip. Suspends.
void NameAgreement::report() {
  const std::lock_guard lock(reporting_);
  if (ended_.empty() && obsolete_.empty()) return;
  const std::vector<Ended> batch = std::exchange(ended_, {});
  name_votes::Notice notice{.obsolete = std::exchange(obsolete_, {}),
                            .ended_below = running_.empty() ? next_sequence_ : *running_.begin()};
  for (const Ended& one : batch) notice.decided.push_back(one.decision);
  for (Link& link : links_) link.unsent.clear();
  const ChildSet informed = notify(notice);
  for (const Ended& one : batch)
    if (one.decision.outcome != Outcome::undecided && informed.contains(one.targets))
      obsolete_.push_back(one.decision.id);
}

void NameAgreement::catch_up() {
  report();  // the outcomes
  report();  // the records that are obsolete now
}

/// Decides the changes that their owners have left, and removes their records if all bricks are up.
/// cost  1 round trip for each brick, and 3 or 4 for each change. Suspends.
void NameAgreement::collect() {
  // Each brick lists its pending changes first, for which requests may be waiting.
  std::multimap<std::size_t, name_votes::Change> left;  // by the position in a list
  for (const std::size_t child : group_.up())
    if (const auto listed = name_votes::find<std::vector<name_votes::Change>>(
            xdata_of(send(child, name_votes::list_ipc, 0))))
      for (std::size_t i = 0; i < listed->size(); ++i) left.emplace(i, (*listed)[i]);
  std::set<name_votes::ChangeId> visited;
  name_votes::Notice notice;
  const auto is_finished = [](const auto& answer) { return answer && !answer->is_needed; };
  for (const auto& [position, change] : left) {
    if (this_fiber::stopping()) return;
    if (!visited.insert(change.id).second) continue;
    if (const Result<Outcome> outcome = settle(change); !outcome)
      group_.log().info("a change of names stays undecided: {}", describe(outcome.error()));
    else if (std::ranges::all_of(propose({.change = change}), is_finished))
      notice.obsolete.push_back(change.id);
  }
  if (notice.obsolete.empty()) return;
  reached("names: the daemon removes the records that a client has left");
  notify(notice);
}

}  // namespace ashlar::cluster
