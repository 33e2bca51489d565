// Evaluates the condition of a rename or unlink once for a whole replica set or disperse set.
//
// If each brick decided alone, a stale one could carry out a rename that the others refuse, or
// refuse one that needs it for the quorum.
#pragma once

#include <optional>

#include "protocol/names/replace_condition.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/last_link.h"

namespace ashlar::cluster {

/// What the children have under the name that a rename replaces or an unlink removes. The caller
/// holds the lock on that name.
class ReplacedName {
 public:
  /// `op` has the condition.
  /// cost  1 round trip. Suspends.
  template <AnyOf<Rename, Unlink> F>
  ReplacedName(ChildGroup& group, Call& call, ChildSet members, const F& op)
      : group_(group), expected_(replace_condition::expected_in(op.xdata).value_or(Gfid::null())) {
    Lookup look = lookup_of_removed(op);
    // A brick that does not know the condition fails a rename, but carries out an unlink.
    if (std::same_as<F, Rename>) look.xdata.set_gfid(replace_condition::key, expected_);
    found_ = group.wind_all(members, call, look);
  }

  /// The children that have told whether they have the name.
  ChildSet answered() const { return succeeded(found_) | without_object(found_); }
  /// The largest subset of `children` that have answered alike.
  ChildSet alike(ChildSet children) const {
    return most_alike(children & answered(), [this](std::size_t child) { return holder(child); });
  }
  /// Whether every member can evaluate the condition again, and will reach the same result.
  bool is_unanimous() const { return alike(answered()) == (succeeded(found_) | failed(found_)); }

  /// Evaluates the condition by the answers of `judges`, which is empty if too few are up to date.
  /// errors  opnotsupp: a brick is too old · notconn: the judges cannot decide · a child's · as
  ///         replace_condition::check
  Result<Void> check(ChildSet judges) const {
    if (const ChildSet old = failed_with(found_, Errno::opnotsupp); !old.empty())
      return std::unexpected(found_[old.front()]->error());
    if (!judges.empty() && alike(judges) == judges)
      return replace_condition::check(expected_, holder(judges.front()), group_.domain());
    if (answered().empty()) return std::unexpected(most_relevant_error(found_));
    return group_.raise(Errno::notconn,
                        "too few bricks agree on the name that is to be replaced; it needs heal");
  }

 private:
  std::optional<replace_condition::Holder> holder(std::size_t child) const {
    const Result<Lookup::Reply>& answer = *found_[child];
    if (!answer) return std::nullopt;
    return replace_condition::Holder{.gfid = answer->stat.gfid, .is_dir = answer->stat.is_dir()};
  }

  ChildGroup& group_;
  Gfid expected_;
  Answers<Lookup> found_;
};

}  // namespace ashlar::cluster
