// Ranking: the result of rank_bricks() as sets of children.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "protocol/recovery/brick_state.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::cluster {

/// A child whose state is not known counts as verified, so callers pass only those that answered.
class Ranking {
 public:
  Ranking() = default;
  /// `states` is indexed by child.
  explicit Ranking(std::span<const BrickState> states) : ranks_(rank_bricks(states)) {
    for (std::size_t child = 0; child < ranks_.size(); ++child) {
      if (ranks_[child] != verified_rank) unverified_.add(child);
      if (ranks_[child] == reverted_rank) reverted_.add(child);
    }
  }

  ChildSet unverified() const { return unverified_; }
  /// The unverified bricks that may lack synced changes too.
  ChildSet reverted() const { return reverted_; }
  /// The unverified bricks that still have what they had synced.
  ChildSet with_power_loss() const { return unverified_ - reverted_; }

  BrickRank rank_of(std::size_t child) const {
    return unverified_.contains(child) ? ranks_[child] : verified_rank;
  }
  /// The bricks over which the child prevails.
  ChildSet below(std::size_t child) const {
    return unverified_.where([&](std::size_t other) { return ranks_[other] > rank_of(child); });
  }

  /// Those of `children` over which none of the others prevails.
  ChildSet best(ChildSet children) const {
    if (!unverified_.contains(children)) return children - unverified_;
    BrickRank lowest = reverted_rank;
    for (const std::size_t child : children) lowest = std::min(lowest, ranks_[child]);
    return children.where([&](std::size_t child) { return ranks_[child] == lowest; });
  }
  /// The best ones of `children`, with as many further ranks as it takes to have `count` bricks.
  ChildSet best(ChildSet children, std::size_t count) const {
    ChildSet chosen;
    while (chosen != children && chosen.size() < count) chosen |= best(children - chosen);
    return chosen;
  }

 private:
  std::vector<BrickRank> ranks_;
  ChildSet unverified_, reverted_;
};

}  // namespace ashlar::cluster
