// The rule for a file whose unlink, or replacement by a rename, has reached only some bricks.
#pragma once

#include <vector>

#include "core/runtime/reached.h"
#include "xlators/cluster/disperse/heal/name_decision.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// The bricks that have an object, under any name.
struct Holders {
  ChildSet all;                  ///< These have it, or may have it.
  ChildSet answered;             ///< These reported their xattrs.
  std::vector<EcXattrs> xattrs;  ///< Indexed by child.
};

/// Whether the file has enough consistent fragments after the repairs that its lock makes.
/// cost  2 round trips, and those of the repairs. Suspends.
/// errors  the lock's, unless all `holders` have answered and too few of them agree
inline Result<bool> can_lock(Group& group, const Call& call, const InodePtr& file, ChildSet holders,
                             ChildSet witnesses) {
  HeldLock held(group, file, {}, call);
  held.set_witnesses(witnesses);
  const Result<Void> begun = held.begin(false);
  if (begun) held.end();
  if (!begun && (begun.error() != Errno::io || !held.answered().contains(holders)))
    return std::unexpected(begun.error());
  return begun.has_value();
}

/// An interrupted removal may have left a file with enough fragments, of which too few are
/// consistent. The only evidence of a removal is an up-to-date brick that lacks the file.
class InterruptedRemoval {
 public:
  InterruptedRemoval(Group& group, const Call& call, const InodePtr& file, const Holders& holders)
      : group_(group), call_(call), file_(file), holders_(holders) {}

  enum class Finding : std::uint8_t { stays, unknown, lost };

  /// Reviews the decision to keep the file. cost  0, or as is_decodable(). Suspends.
  Finding review(const Loc& place, const NameState& name, const NameDecision& decision) {
    assert_may_be_interrupted(name.evidence);
    if (name.objects[decision.named.front()].type != S_IFREG || decision.removers.empty())
      return Finding::stays;
    const Result<bool> is_readable = is_decodable(decision.removers);
    // A file that may be lost must not take the name from another file.
    if (!is_readable) return decision.has_rival ? Finding::unknown : Finding::stays;
    if (*is_readable) return Finding::stays;
    if (!name.down.empty()) return Finding::unknown;  // these bricks may have more fragments
    reached("disperse heal: a file that an interrupted removal has damaged loses its name");
    group_.log().error(
        "{}: an interrupted unlink or rename left too few consistent fragments of <gfid:{}>; the "
        "name is removed",
        describe(place), file_->gfid().text());
    return Finding::lost;
  }

 private:
  /// Whether enough fragments are consistent; stale fragments do not count.
  ///
  /// If one of `witnesses` has carried out the file's removal, a rollback does not count: the
  /// removal may be completed, but the file must not stay without its acknowledged writes.
  /// cost  0, or 2 round trips if a change is under way, or was interrupted. Suspends.
  /// errors  as can_lock()
  Result<bool> is_decodable(ChildSet witnesses) {
    if (!group_.is_being_removed(witnesses - holders_.all, holders_.answered, holders_.xattrs) &&
        group_.is_enough(most_that_fit(holders_.answered, holders_.xattrs)))
      return true;
    return can_lock(group_, call_, file_, holders_.all, witnesses);
  }

  Group& group_;
  const Call& call_;
  const InodePtr& file_;
  const Holders& holders_;
};

}  // namespace ashlar::disperse
