// Client-side quorum of a replica set.
#pragma once

#include <string_view>

#include "core/result.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::replicate {

using namespace cluster;

/// Decides whether enough children take part in an operation. See docs/internals/replication.md.
class Quorum {
 public:
  /// `type`: "none", "auto", "fixed", or empty for the default: none for two children, else auto.
  /// errors  inval: fixed without a count, or a count that the group cannot reach
  static Result<Quorum> make(std::string_view type, std::size_t count, std::size_t children);

  /// auto: more than half, or half with the first child. fixed: the count.
  bool is_met(ChildSet children) const;
  /// Whether heal may work with these children while the others are down. Every acknowledged change
  /// must be on one of them, and every client or healer that takes a lock must meet one of them. A
  /// single child is never enough.
  bool may_heal(ChildSet present) const;
  /// Whether every acknowledged change is on one of these children, because the others are no
  /// quorum.
  bool is_needed(ChildSet children) const { return is_met(children) && !is_met(others(children)); }
  /// The number of accusers that rules out a replica as a source of entries, see find_direction().
  std::size_t majority() const;
  std::string_view type_name() const {
    return type_ == Type::none ? "none" : type_ == Type::fixed ? "fixed" : "auto";
  }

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
