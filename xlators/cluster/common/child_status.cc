// Tracks the state of a group's children, and reports the group's state to its parents.
#include "xlators/cluster/common/child_status.h"

#include "protocol/keys.h"

namespace ashlar::cluster {

void ChildStatus::start(Nursery& nursery) {
  nursery.spawn([this] {
    constexpr Nanos half_of_timeout = std::chrono::seconds(5);
    if (this_fiber::sleep_for(half_of_timeout) == Wake::canceled) return;
    if (is_starting_ && hooks_.can_work_with(group_.up())) {
      is_starting_ = false;
      report();
    }
    if (this_fiber::sleep_for(half_of_timeout) == Wake::canceled) return;
    is_starting_ = false;
    hooks_.start_heal();
    report();
  });
}

bool ChildStatus::handle(std::size_t child, const Event& event) {
  if (const auto* report = std::get_if<CacheInvalidation>(&event);
      report && report->xdata.contains(lag::heal_due)) {
    if (!is_starting_) hooks_.start_heal();
    return true;
  }
  if (const auto* report = std::get_if<CacheInvalidation>(&event);
      report && report->xdata.contains(name_votes::decision_due_key)) {
    if (group_.undecided_names) group_.undecided_names->collect_soon();
    return true;
  }
  const bool is_up = std::holds_alternative<ChildUp>(event);
  const bool is_refused = std::holds_alternative<AuthFailed>(event);
  // A child that is reconnecting has lost its locks, just like a child that is down.
  const bool is_down =
      std::holds_alternative<ChildDown>(event) || std::holds_alternative<ChildConnecting>(event);
  if (!is_up && !is_down && !is_refused) return false;
  update(child, is_up);
  if (is_refused && group_.have_all_reported() && group_.up().empty()) hooks_.notify_parents(event);
  return true;
}

void ChildStatus::update(std::size_t child, bool is_up) {
  group_.set_child_up(child, is_up);
  hooks_.child_changed(child, is_up);
  if (group_.have_all_reported()) is_starting_ = false;
  if (is_up && !is_starting_) hooks_.start_heal();
  if (is_up && reported_up_ == true)
    hooks_.notify_parents(EntrylkContention{.domain = std::string(brick_connected_domain)});
  report();
}

void ChildStatus::report() {
  if (is_starting_) return;
  const bool is_up = hooks_.is_available(group_.up());
  if (reported_up_ == is_up) return;
  reported_up_ = is_up;
  if (is_up)
    hooks_.notify_parents(ChildUp{});
  else
    hooks_.notify_parents(ChildDown{});
}

}  // namespace ashlar::cluster
