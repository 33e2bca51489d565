// Turns the up and down events of a group's children into the state of the group as a whole.
#pragma once

#include <functional>
#include <optional>

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Records in a ChildGroup which children are up, and reports ChildUp or ChildDown to the parents
/// whenever the availability of the group changes. The first report waits until every child has
/// reported, so that the first fops do not run without a brick that is still connecting. It waits
/// for 10 seconds at most, and for 5 if the group can work with the children that are up.
class ChildStatus {
 public:
  /// The translator's part. None of these functions may suspend.
  struct Hooks {
    /// Whether the group counts as up with these children.
    std::function<bool(ChildSet up)> is_available;
    /// Whether it can read and write with them.
    std::function<bool(ChildSet up)> can_work_with;
    /// Called for each event of a child, after the ChildGroup was updated.
    std::function<void(std::size_t child, bool is_up)> child_changed;
    /// Called when a child is up that may need heal, but not before the first report is due.
    std::function<void()> start_heal;
    std::function<void(const Event&)> notify_parents;
  };

  ChildStatus(ChildGroup& group, Hooks hooks) : group_(group), hooks_(std::move(hooks)) {}

  /// Starts the timer for the first report.
  void start(Nursery& nursery);
  /// Handles ChildUp, ChildDown, ChildConnecting, AuthFailed, lag::heal_due and
  /// name_votes::decision_due_key. Returns false for other events.
  bool handle(std::size_t child, const Event& event);

 private:
  void update(std::size_t child, bool is_up);
  void report();

  ChildGroup& group_;
  const Hooks hooks_;
  bool is_starting_ = true;          ///< The first report is not due yet.
  std::optional<bool> reported_up_;  ///< The last report to the parents.
};

}  // namespace ashlar::cluster
