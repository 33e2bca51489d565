// Records which children cannot restore a client's unsynced changes to an object.
#pragma once

#include <cstdint>

#include "xlators/cluster/common/child_set.h"

namespace ashlar::cluster {

/// A child cannot restore a change that it did not receive. Neither can a sink that did receive it,
/// because heal overwrites the sink from a source that may have lost the change. The record
/// outlives the heal of such a child, and ends with the next sync of an up-to-date copy.
class MissedChanges {
 public:
  ChildSet children() const { return children_; }
  /// The children that were last seen awaiting heal. A sync of these makes no change durable.
  ChildSet sinks() const { return sinks_; }

  void add(ChildSet children) {
    children_ |= children;
    if (!children.empty()) ++additions_;
  }
  /// Also adds the sinks to children().
  void set_sinks(ChildSet sinks) {
    sinks_ = sinks;
    add(sinks);
  }
  /// Ends the record after a sync, unless a child has missed a change that the sync may not cover.
  /// `before` is a copy from the start of the sync.
  void clear_after_sync(const MissedChanges& before) {
    if (before.additions_ == additions_) children_ = {};
  }

 private:
  ChildSet children_;
  ChildSet sinks_;
  std::uint32_t additions_ = 0;
};

}  // namespace ashlar::cluster
