#pragma once

#include <string_view>

#include "core/result.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::replicate {

using namespace cluster;

/// How many children must take part for an operation to count. source  `spec/cluster.md` §3.6
class Quorum {
 public:
  /// `type`: "none", "auto", "fixed", or empty for the default: none for two children, else auto.
  /// errors  inval: fixed without a count, or a count that the group cannot reach
  static Result<Quorum> make(std::string_view type, std::size_t count, std::size_t children);

  /// auto: more than half, or half with the first child. fixed: the count.
  bool is_met(ChildSet children) const;
  /// Whether heal may work with these while the others are away: every change that was answered is
  /// on one of them, and whoever locks something, be it a client or another healer, meets one of
  /// them. A single child has nobody to heal.
  bool may_heal(ChildSet present) const;
  /// Whether every change that was answered is on one of these: without them, no quorum is left.
  bool is_needed(ChildSet children) const { return is_met(children) && !is_met(others(children)); }
  /// The number that rule 7 of the direction matrix compares with (`spec/cluster.md` §3.5).
  std::size_t majority() const;

 private:
  enum class Type { none, automatic, fixed };
  Quorum(Type type, std::size_t count, std::size_t children)
      : type_(type), count_(count), children_(children) {}
  ChildSet others(ChildSet children) const { return ChildSet::first_of(children_) - children; }
  Type type_;
  std::size_t count_;
  std::size_t children_;
};

}  // namespace ashlar::replicate
