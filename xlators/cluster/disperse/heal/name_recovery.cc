// Disperse's part in the recovery of names after a power loss.
#include "xlators/cluster/common/recovery/name_recovery.h"

#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

class Healer::Recovery final : public cluster::NameRecovery {
 public:
  Recovery(Healer& healer, Call& call)
      : NameRecovery(healer.group_, call, healer.group_.up()), healer_(healer) {}

 private:
  struct Lock final : DirectoryLock {
    Lock(Healer& owner, Call& own_call, const InodePtr& inode)
        : healer(owner), call(own_call), held(owner.group_, inode, {}, own_call) {}

    Result<Void> exclude_absent() override { return held.prepare(ChangeType::entry); }

    Result<Void> copy_name(const Loc& place, std::size_t source) override {
      TRY(const Answers<Lookup> answers, healer.look_at_name(call, held, place));
      if (!succeeded(answers).contains(source)) return healer.group_.raise(Errno::notconn);
      for (const std::size_t child : succeeded(answers))
        if (const Iatt& stat = (*answers[child])->stat; stat.gfid.is_null())
          TRY_VOID(healer.remove_name(call, child, place, stat));
      TRY_VOID(healer.propagate_name(call, held, place, answers, source));
      return Void{};
    }

    void release() override { held.end(); }

    Healer& healer;
    Call& call;
    HeldLock held;
  };

  Result<std::unique_ptr<DirectoryLock>> lock(const InodePtr& directory,
                                              ChildSet holders) override {
    healer_.locks_.close(*directory);
    // On new disks, only this gives a version to a directory that heal has just created.
    if (const Inspection found = healer_.inspect(call_, directory);
        !is_quorum(found.alike) && std::ranges::any_of(found.xattrs, &EcXattrs::is_unfilled))
      TRY_VOID(healer_.adopt_recreated(call_, directory, found));
    auto lock = std::make_unique<Lock>(healer_, call_, directory);
    const HeldLock& held = lock->held;
    TRY_VOID(lock->held.begin(false));
    lock->locked = held.locked() & held.answered();
    if (!lock->locked.contains(holders) || !bricks_.contains(lock->locked)) {
      lock->release();
      return healer_.group_.raise(Errno::notconn);
    }
    lock->unfilled = unfilled_in(held) | outdated_in(healer_.group_, held);
    for (const std::size_t child : lock->locked - held.members())
      if (held.xattrs_of(child).version.is_zero()) lock->unfilled.add(child);
    lock->current = healer_.group_.prefer_verified(held.members()) - lock->unfilled;
    return lock;
  }

  bool is_locked_before(const Gfid& one, const Gfid& other) const override { return one > other; }

  bool is_quorum(ChildSet bricks) const override { return healer_.group_.is_enough(bricks); }

  /// Only the file's lock shows whether a rollback can make enough of its fragments agree.
  Result<Remains> assess(const cluster::NameSurvey::Object& file) override {
    if (!is_quorum(file.holders)) return Remains::lost;
    const InodePtr inode = healer_.group_.inodes().intern(file.stat);
    TRY(const bool is_readable, healer_.can_lock(call_, inode, file.holders, {}));
    return is_readable ? Remains::whole : Remains::lost;
  }

  Healer& healer_;
};

Result<Void> Healer::recover_name(Call& call, const Loc& place) {
  if (!group_.is_enough(group_.up())) return group_.raise(Errno::notconn);
  return Recovery(*this, call).recover_name(place);
}

/// Does nothing if the versions of the directory show which bricks have the right names.
Result<Void> Healer::recover_directory(Call& call, const InodePtr& directory,
                                       const Inspection& found) {
  if (!group_.is_enough(group_.up())) return group_.raise(Errno::notconn);
  // If too few versions are alike, the lock will align them.
  const bool is_due = group_.is_enough(found.alike) ? are_names_in_doubt(group_, found.alike)
                                                    : !group_.unverified().empty();
  if (!is_due && std::ranges::none_of(found.xattrs, &EcXattrs::is_outdated)) return Void{};
  return Recovery(*this, call).recover_directory(directory);
}

}  // namespace ashlar::disperse
