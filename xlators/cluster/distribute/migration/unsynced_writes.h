// Makes fsync report writes that a subvolume may have lost before their file migrated away.
//
// A subvolume reports the loss of unsynced writes to the next fsync that it gets. After a
// migration, that fsync goes to another subvolume, which has a durable copy of the damaged file
// and knows of no loss. So the client remembers where it has unsynced writes. The next fsync fails
// once if that subvolume says that its disks have lost the writes, or cannot be asked. It also
// fails if the subvolume was down before the client saw the file elsewhere, unless all its bricks
// have shown since then that they have kept their caches.
#pragma once

#include <algorithm>
#include <map>
#include <set>

#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/unsynced_changes.h"
#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class UnsyncedWrites : Component {
 public:
  explicit UnsyncedWrites(Context& context) : Component(context) {}

  void subvolume_down(Child child) { down_since_.try_emplace(child, lane().now()); }
  /// cost  linear in the number of cached inodes if the subvolume was down
  void subvolume_up(Child child) {
    const auto down = down_since_.extract(child);
    if (!down) return;
    bool has_doubts = false;
    inodes().for_each([&](Inode& inode) {
      auto* state = inode.slots().get<InodeState>(index());
      if (!state) return;
      if (state->writes.child == child &&
          down.mapped() - state->writes.last_at < written_back_after)
        state->writes.is_in_doubt = true;
      has_doubts |= state->writes.is_in_doubt || state->writes.may_be_lost;
    });
    if (has_doubts && !nursery_.is_closing()) end_doubts_when_whole(child);
  }

  /// Records that a fop on the file, sent at `sent_at`, has succeeded on `child`.
  template <class F>
  void record(Inode& inode, Child child, Nanos sent_at) {
    InodeState::Writes& writes = state_of(inode).writes;
    if (writes.child && writes.child != child) {
      std::vector<Child>& left = state_of(inode).left_unsynced;
      if (std::ranges::count(left, *writes.child) == 0) left.push_back(*writes.child);
      writes = {.may_be_lost = writes.may_be_lost || writes.is_in_doubt};
    }
    if constexpr (AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill>) {
      writes.child = child;
      writes.last_at = lane().now();
    } else if constexpr (std::same_as<F, Fsync>) {
      writes.is_in_doubt = false;  // the subvolume has just vouched for them
      if (writes.last_at <= sent_at) writes.child.reset();
    }
  }

  /// Records that an fsync has failed on `child`. EIO tells the caller of a possible loss there.
  void record_failed_sync(Inode& inode, Child child, const Error& error) {
    InodeState::Writes& writes = state_of(inode).writes;
    if (error == Errno::io && writes.child == child) writes.is_in_doubt = false;
  }

  /// As record(), and then checks an fsync. errors, cost  as check_earlier_subvolumes()
  template <class F>
  Result<Void> record_and_check(Call& call, Inode& inode, Child child, Nanos sent_at) {
    record<F>(inode, child, sent_at);
    return std::same_as<F, Fsync> ? check_earlier_subvolumes(call, inode) : Void{};
  }

 private:
  /// Completes an fsync that has succeeded and is recorded. The migration is over by then, so the
  /// migrator's sync of the source has revealed any failed write-back.
  /// errors  io: writes to an earlier subvolume may be lost
  /// Suspends; cost 0, or 1 round trip for each subvolume that the file left with unsynced writes
  Result<Void> check_earlier_subvolumes(Call& call, Inode& inode) {
    InodeState& state = state_of(inode);
    end_doubts(inode);
    const std::vector<Child> left = std::exchange(state.left_unsynced, {});
    bool may_be_lost = std::exchange(state.writes.may_be_lost, false);
    const Shield shield;  // a subvolume answers only once
    for (const Child child : left) {
      Ipc query = lost_writes::query(inode.gfid());
      const Result<Ipc::Reply> answer =
          is_up_[child] ? at(child, call, query) : raise(Errno::notconn);
      if (lost_writes::is_loss(answer))
        return report_loss(inode, "a write-back failed, and the file has migrated since");
      // remove-brick stops the bricks of a healthy subvolume.
      may_be_lost |= !answer && answer.error() == Errno::notconn && !is_decommissioned_[child];
    }
    if (!may_be_lost) return Void{};
    return report_loss(
        inode, "its subvolume went down with unsynced writes, and the file has migrated since");
  }

  /// The evidence is complete only while all bricks are connected, and one of them may have failed
  /// again by the next fsync. A subvolume sends no event when its last brick returns.
  void end_doubts_when_whole(Child child) {
    if (!awaited_.insert(child).second) return;
    retry_in_background({}, {child}, [this, child](Call&) -> Result<Void> {
      if (!has_kept(*xlator().children()[child], Gfid::null())) return raise(Errno::notconn);
      awaited_.erase(child);
      inodes().for_each([this](Inode& inode) { end_doubts(inode); });
      return Void{};
    });
  }

  /// Forgets the outages that are known to have cost the file nothing.
  void end_doubts(Inode& inode) {
    auto* state = inode.slots().get<InodeState>(index());
    if (!state) return;
    const auto is_intact = [&](Child child) {
      return is_up_[child] && has_kept(*xlator().children()[child], inode.gfid());
    };
    InodeState::Writes& writes = state->writes;
    if (writes.is_in_doubt && writes.child && is_intact(*writes.child)) writes.is_in_doubt = false;
    if (writes.may_be_lost && std::ranges::all_of(state->left_unsynced, is_intact))
      writes.may_be_lost = false;
  }

  /// Whether it is certain that no brick of `subvolume` has lost the file's changes with its cache.
  /// For a null gfid, whether all bricks can tell.
  static bool has_kept(Xlator& subvolume, const Gfid& file) {
    if (subvolume.children().empty())
      return unsynced::fate_on(subvolume, file) == unsynced::Fate::kept;
    return std::ranges::all_of(subvolume.children(),
                               [&](Xlator* child) { return has_kept(*child, file); });
  }

  /// A brick's kernel writes changes back long before they reach this age.
  static constexpr Nanos written_back_after = std::chrono::minutes(10);

  std::unexpected<Error> report_loss(const Inode& inode, const char* cause) const {
    log_.error("fsync of <gfid:{}> fails: {}; write the data again", inode.gfid().text(), cause);
    std::unexpected<Error> lost = raise(Errno::io, cause);
    lost.error().xdata.set_int(recovery_keys::earlier_loss, 1);
    return lost;
  }

  std::map<Child, Nanos> down_since_;
  std::set<Child> awaited_;  ///< The subvolumes for which end_doubts_when_whole() waits.
};

}  // namespace ashlar::distribute
