// Decides whether a set continues without a brick that is silent or whose disk is stalled.
// See docs/internals/lagging-bricks.md.
#pragma once

#include <array>
#include <functional>
#include <set>
#include <string>

#include "core/sync.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// The other children of the set are the *witnesses*. If they work, the fault is not in this client
/// or in its network. After the connection has been closed, the brick is down like any other.
///
/// Promise  the set leaves a brick only on evidence that no call, lock or open file needs it.
///          Without that evidence it waits.
class LaggingChildren {
 public:
  /// The translator's part. Only `refresh` and `obtain_vote` may suspend.
  struct Hooks {
    /// Whether these children can acknowledge a change.
    std::function<bool(ChildSet children)> is_quorum;
    /// Adds what needs_lagging() reads to the xdata of a lookup.
    std::function<void(Dict& xdata)> request;
    /// Whether the witnesses, which gave `answers`, could serve the object only with `lagging`.
    std::function<bool(const Answers<Lookup>& answers, ChildSet lagging)> needs_lagging;
    /// See SetLocks::holders().
    std::function<std::vector<ChildSet>()> lock_holders;
    /// True if a third party lets only one side of a partition acknowledge changes. May be empty.
    std::function<bool()> has_tie_breaker = {};
    /// Asks that third party for what is_quorum() needs to know. May be empty.
    std::function<void()> refresh = {};
    /// Makes that third party commit itself to these children, or returns false. May be empty.
    std::function<bool(ChildSet children)> obtain_vote = {};
  };

  LaggingChildren(ChildGroup& group, Nursery& nursery, Hooks hooks);

  /// Handles a child's report of lag. Returns false for other events.
  bool handle(std::size_t child, const Event& event);
  /// To be called when a child has connected or disconnected.
  void child_changed(std::size_t child);
  /// Whether the set can read and write with only these children.
  bool can_work_with(ChildSet children) const {
    return hooks_.is_quorum(children) && group_.can_restore_from(children);
  }

 private:
  /// What the witnesses have answered.
  struct Evidence {
    ChildSet working, unverified;
    std::set<Gfid> pending;   ///< The objects that need heal.
    bool is_complete = true;  ///< `pending` has all of them.
  };

  ChildSet reported_within(Nanos time) const;
  void decide();
  Result<Void> check_others(ChildSet lagging);
  Evidence ask_witnesses(ChildSet witnesses);
  Result<Void> check_witnesses(ChildSet witnesses, ChildSet lagging) const;
  Result<Void> check_objects(std::set<Gfid> objects, ChildSet witnesses, ChildSet lagging);
  Result<Void> check_object(const Gfid& object, ChildSet witnesses, ChildSet lagging);
  void recall_if_needed();
  void tell(ChildSet children, std::uint32_t request);

  ChildGroup& group_;
  Nursery& nursery_;
  const Hooks hooks_;
  Nanos timeout_{0};
  /// For each child, the time of its last report of lag on its current connection.
  std::array<Nanos, children_max> reported_at_{};
  ChildSet away_;
  bool is_deciding_ = false;
};

}  // namespace ashlar::cluster
