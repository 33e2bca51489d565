// Client-side quorum of a replica set.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "core/result.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::replicate {

using namespace cluster;

/// What a process currently knows of a thin arbiter's record, or of the lead of two replicas.
struct Vote {
  ChildSet leader;           ///< The child that is a quorum by itself, or none.
  bool is_clean = false;     ///< The record has just been found to name no child as stale.
  bool is_unpaired = false;  ///< A brick serves alone without a lead, as with the type none.
};

/// Gives one of two children the vote, which makes it a quorum by itself.
class Voter {
 public:
  virtual ~Voter() = default;
  virtual Vote vote() const = 0;
  /// Changes when the other child may have had the vote.
  virtual std::uint64_t term() const = 0;
  /// Whether request_vote() can be expected to succeed.
  virtual bool may_vote_for(std::size_t child) const = 0;
  /// vote() shows the outcome. Suspends unless the child has the vote.
  virtual void request_vote(std::size_t child) = 0;
  /// Makes vote() show an existing vote. Unless `must_be_fresh`, it asks only once a second.
  /// Suspends unless a vote is known.
  virtual void inquire(bool must_be_fresh = false) = 0;
};

/// Decides whether enough children take part in an operation. See docs/internals/replication.md.
class Quorum {
 public:
  /// `type`: "none", "auto", "fixed", or empty for the default: none for two children, else auto.
  /// errors  inval: fixed without a count, or a count that the group cannot reach
  static Result<Quorum> make(std::string_view type, std::size_t count, std::size_t children);

  /// For two children and a thin arbiter. A quorum is both, or the one that has the vote.
  static Quorum arbitrated(std::function<Vote()> vote);
  /// The same with the lead of a brick as the vote. An administrator can force a second lead, so
  /// heal never takes the lead as proof that the other brick has acknowledged nothing.
  static Quorum with_lead(std::function<Vote()> vote);

  /// Whether one child needs a vote to be a quorum.
  bool is_arbitrated() const {
    return type_ == Type::arbitrated || (type_ == Type::lead && !vote_().is_unpaired);
  }
  /// auto: more than half, or half with the first child. fixed: the count.
  bool is_met(ChildSet children) const;
  /// Whether they would be a quorum of the type auto.
  bool is_majority(ChildSet children) const;
  /// Whether every quorum is such a majority.
  bool needs_majority() const {
    return type_ == Type::automatic || (type_ == Type::fixed && 2 * count_ > children_);
  }
  /// Whether heal may work with these children while the others are down. Every acknowledged change
  /// must be on one of them, and every client or healer that takes a lock must meet one of them. A
  /// single child is never enough.
  bool may_heal(ChildSet present) const;
  /// Whether every acknowledged change is on one of these children, because the others are no
  /// quorum.
  bool is_needed(ChildSet children) const { return is_met(children) && !is_met(others(children)); }
  /// As is_met(), but also true for a child that may have the vote without this process knowing.
  bool may_be_met(ChildSet children) const;
  /// Whether these children decide a difference that no blame explains.
  bool breaks_tie(ChildSet children) const;
  /// The number of accusers that rules out a replica as a source of entries, see find_direction().
  std::size_t majority() const;
  std::string_view type_name() const {
    if (type_ == Type::arbitrated) return "thin-arbiter";
    return type_ == Type::automatic ? "auto" : type_ == Type::fixed ? "fixed" : "none";
  }

 private:
  enum class Type { none, automatic, fixed, arbitrated, lead };
  Quorum(Type type, std::size_t count, std::size_t children)
      : type_(type), count_(count), children_(children) {}
  ChildSet others(ChildSet children) const { return ChildSet::first_of(children_) - children; }
  Type type_;
  std::size_t count_;
  std::size_t children_;
  std::function<Vote()> vote_;
};

}  // namespace ashlar::replicate
