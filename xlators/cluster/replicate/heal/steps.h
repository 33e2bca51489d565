// The steps that all kinds of heal share.
#pragma once

#include <functional>

#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/replicate/heal/split_brain.h"
#include "xlators/cluster/replicate/transaction/transaction.h"

namespace ashlar::replicate {

/// The children's answers about an object, read under a lock.
struct Inspection {
  ChildSet present;  ///< The children that take part in the heal.
  Answers<Lookup> answers;
  ReplicaStates seen;
  Witnesses witnesses;
  bool is_complete() const { return answered(seen) == present; }
  /// The children whose object has a gfid. An interrupted creation leaves an object without one,
  /// which has no other name and cannot be looked up on other children.
  ChildSet with_gfid() const {
    return answered(seen).where(
        [&](std::size_t child) { return !seen[child]->stat.gfid.is_null(); });
  }
};

/// Locks the replicas of an object, and reads their changelogs.
class HealSteps {
 public:
  explicit HealSteps(Engine& engine)
      : group_(engine.group),
        locks_(engine.locks),
        replicas_(engine.replicas),
        name_agreement_(engine.name_agreement),
        anonymous_(engine.group) {}

  Call own_call(const Call& caller) const;
  Call own_call(const Call& caller, const Inode& object) const;
  ChildSet present(const HealRequest& request) const;
  bool lock_all(BrickLock& lock, ChildSet present, bool breaks_ties);
  void unlock_all(BrickLock& lock, ChildSet present);
  bool with_times_locked(const Call& call, const InodePtr& inode, ChildSet present,
                         const std::function<void()>& work);
  Inspection look_once(Call& call, const Loc& loc, const Dict& more, ChildSet present);
  Inspection evaluate(Answers<Lookup> answers, ChildSet present);
  Inspection look(Call& call, const Loc& loc, const Dict& more, ChildSet present);
  Inspection look_at_name(Call& call, const Loc& place, ChildSet present);
  std::optional<Direction> direction(const Inspection& found, ChangeType type) const;
  ChildSet readable_by_mistake(ChildSet torn, const Witnesses& witnesses, ChangeType type) const;
  Dict first_counters(std::size_t child, const Inspection& found, ChildSet having) const;
  Result<InodePtr> changed_names(Call& call, const InodePtr& directory, std::size_t child);
  Result<bool> is_name_indexed(Call& call, std::size_t child, const Loc& place);
  Result<ChildSet> covered_by_records(ChildSet present);

 protected:
  friend class LockedName;
  Group& group_;
  EagerLocks& locks_;
  GoodReplicas& replicas_;
  NameAgreement& name_agreement_;
  AnonymousInodes anonymous_;

 private:
  /// The questions of covered_by_records(), which are numbered from 1, and the last answer.
  struct Coverage {
    Mutex turn;
    std::uint64_t asked = 0, answered = 0;
    ChildSet children, covered;
  } coverage_;
};

}  // namespace ashlar::replicate
