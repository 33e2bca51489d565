// Leaves the bricks behind that may lack a change of names which another client has left undecided.
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

/// Versions change only under the directory's lock, which the caller may hold. The directory is
/// therefore marked with `late_commit_step` at once, and gets its new version in the background.
/// cost  1 round trip for each directory. Suspends.
Result<Void> Disperse::blame_for_name_change(const name_votes::Effect& effect, ChildSet done) {
  const auto raise_version = [this, done](const InodePtr& directory) -> Result<Void> {
    const Shield shield;
    TRY(HeldLockPtr acquired, locks_.acquire(directory, {}, Call{.pid = pids::translator}, false));
    const LockRef held(locks_, std::move(acquired));
    if (!group_.is_quorum(done & held->members())) return raise(Errno::notconn);
    return held->confirm(done, ChangeType::entry);
  };
  for (const Gfid& gfid :
       std::set{effect.name.directory, effect.source.value_or(effect.name).directory}) {
    const InodePtr directory = inodes().intern(gfid, S_IFDIR);
    Call call{.pid = pids::translator};  // a read-only volume accepts the mark too
    Xattrop mark{.loc = Loc::of(directory), .flags = XattropFlags::add64};
    mark.dict.set_bytes(keys::dirty, encode(Counters{.data = late_commit_step, .metadata = 1}));
    if (succeeded(group_.wind_all(done, call, mark)) != done || nursery_.is_closing())
      return raise(Errno::notconn);
    nursery_.spawn([this, raise_version, directory] {
      if (const Result<Void> raised = raise_version(directory); !raised)
        log_.info("<gfid:{}> keeps its version until heal: {}", directory->gfid().text(),
                  describe(raised.error()));
    });
  }
  return Void{};
}

}  // namespace ashlar::disperse
