// Disperse's part in the recovery of names after a power loss.
#include "xlators/cluster/common/recovery/name_recovery.h"

#include <fcntl.h>

#include <algorithm>

#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/fragment.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

class Healer::Recovery final : public cluster::NameRecovery {
 public:
  Recovery(Healer& healer, Call& call)
      : NameRecovery(healer.group_, call, healer.group_.up()), healer_(healer) {}

 private:
  using File = cluster::NameSurvey::Object;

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

  Dict request() const override {
    Dict xdata;
    EcXattrs::request(xdata);
    return xdata;
  }

  /// Only the file's lock shows whether a rollback can make enough of its fragments agree.
  Result<Remains> assess(const File& file) override {
    const InodePtr inode = healer_.group_.inodes().intern(file.stat);
    if (is_quorum(file.holders)) {
      TRY(const bool is_readable, can_lock(healer_.group_, call_, inode, file.holders, {}));
      if (is_readable) return Remains::whole;
    }
    const ChildSet versioned = with_version(file);
    if (versioned.empty() || is_quorum(versioned - file.hiding)) return Remains::lost;
    Xattrop read{.loc = Loc::of(inode), .flags = XattropFlags::add64};
    read.dict.set_bytes(keys::version, encode(Counters{}));
    read.dict.set_bytes(keys::size, encode(std::uint64_t{0}));
    read.xdata.set_int(keys::atomic_writes, keys::reads_write_state);
    recovery_keys::request(read.xdata);
    Remains remains = Remains::unsynced;
    for (const std::size_t child : versioned) {
      TRY(const Xattrop::Reply reply, healer_.group_.wind(child, call_, read));
      remains = std::max(remains, assess_fragment(reply));
    }
    return remains;
  }

  /// Assesses a file that cannot be read by what one of its fragments shows.
  Remains assess_fragment(const Xattrop::Reply& reply) const {
    const EcXattrs xattrs = EcXattrs::read(reply.dict);
    const Fragment fragment =
        Fragment::read(reply.xdata, {.version = xattrs.version.data,
                                     .size = xattrs.size,
                                     .length = healer_.group_.fragment_bytes(xattrs.size)});
    if (fragment.has_unknown_losses || xattrs.is_healing()) return Remains::lost;
    if (xattrs.size == 0) return Remains::unsynced;
    if (!fragment.writes || !fragment.base || fragment.base->size > 0) return Remains::lost;
    if (fragment.writes == WriteState::barely_checkpointed) return Remains::barely_checkpointed;
    const bool is_unsynced = fragment.writes == WriteState::lost || fragment.has_cached_writes();
    return is_unsynced ? Remains::unsynced : Remains::lost;
  }

  /// The holders on which the file is more than the empty object that heal creates.
  static ChildSet with_version(const File& file) {
    return file.holders.where(
        [&](std::size_t child) { return !version_in(**file.copies[child]).is_zero(); });
  }
  static Counters version_in(const Lookup::Reply& reply) {
    return EcXattrs::read(reply.xdata).version;
  }

  /// cost  about 12 round trips for each brick that lacks the file, and a rollback
  Result<Void> restore_as_empty(const File& file, std::size_t reference) override {
    Group& group = healer_.group_;
    const ChildSet versioned = with_version(file);
    const std::size_t source = versioned.contains(reference) ? reference : versioned.front();
    for (const std::size_t child : bricks_ - file.holders) {
      TRY(const Loc place, healer_.anonymous_.prepare_place(call_, child, file.stat.gfid));
      TRY_VOID(
          healer_.make(call_, child, place, source, **file.copies[source], file.holders, false));
    }
    const InodePtr inode = group.inodes().intern(file.stat);
    BrickLock lock = BrickLock::make(group, inode, Extent::whole(ChangeType::data), call_);
    const LockOutcome got = wait_lock(group, lock, bricks_);
    const Result<Void> emptied =
        got.granted == bricks_ ? empty_locked(file, inode, source) : std::unexpected(got.error);
    unlock(group, lock, got.granted);
    healer_.good_bricks_.forget(*inode);
    return emptied;
  }

  /// The old fragments are rolled back first, which puts them into salvage. Once the new copies
  /// have a version, heal may overwrite them.
  Result<Void> empty_locked(const File& file, const InodePtr& inode, std::size_t source) {
    Group& group = healer_.group_;
    Lookup look{.loc = Loc::of(inode), .xdata = request_attributes()};
    EcXattrs::request(look.xdata);
    const Answers<Lookup> copies = group.wind_all(bricks_, call_, look);
    if (succeeded(copies) != bricks_) return std::unexpected(most_relevant_error(copies));
    const ChildSet versioned = with_version(file);
    Counters common = version_in(**copies[source]);
    for (const std::size_t child : bricks_) {
      const Counters now = version_in(**copies[child]);
      // Another heal has made the file usable since it was assessed.
      if (now != (versioned.contains(child) ? version_in(**file.copies[child]) : Counters{}))
        return Void{};
      common.data = std::max(common.data, now.data);
    }
    common.data += group.random_step();
    group.log().warning(
        "<gfid:{}>: too many bricks have lost this new file, which was never synced; it keeps its "
        "name and is empty; see \"gluster volume salvage VOLNAME list\" for its fragments",
        inode->gfid().text());
    Fxattrop roll_back{.fd = Fd::anonymous(inode, O_RDWR), .flags = XattropFlags::add64};
    roll_back.dict.set_bytes(keys::dirty, encode(Counters{}));
    roll_back.xdata.set_bytes(keys::roll_back, SyncPoint{}.encode());
    roll_back.xdata.set_uint(keys::new_version, common.data);
    for (const std::size_t child : versioned) TRY_VOID(group.wind(child, call_, roll_back));
    for (const std::size_t child : bricks_) {
      Counters version = version_in(**copies[child]);
      if (versioned.contains(child)) version.data = common.data;
      if (child != source)
        TRY_VOID(
            copy_all_attributes(group, call_, inode, **copies[source], child, **copies[child]));
      Xattrop raise{.loc = Loc::of(inode), .flags = XattropFlags::add64};
      raise.dict.set_bytes(keys::version, encode(common.minus(version)));
      raise.dict.set_bytes(keys::dirty, encode(Counters{.data = 1, .metadata = 1}));
      TRY_VOID(group.wind(child, call_, raise));
    }
    return Void{};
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
  TRY_VOID(Recovery(*this, call).recover_directory(directory));
  return Void{};
}

}  // namespace ashlar::disperse
