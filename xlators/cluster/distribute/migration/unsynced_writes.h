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

#include "core/graph.h"
#include "protocol/cluster/lost_writes.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class UnsyncedWrites : Component {
  using Writes = InodeState::Writes;

 public:
  explicit UnsyncedWrites(Context& context) : Component(context) {}

  void subvolume_down(Child child) { down_since_.try_emplace(child, lane().now()); }
  /// cost  linear in the number of cached inodes if the subvolume was down
  void subvolume_up(Child child) {
    const auto down = down_since_.extract(child);
    if (!down) return;
    inodes().for_each([&](Inode& inode) {
      if (auto* state = inode.slots().get<InodeState>(index()); state && !state->writes.empty())
        if (state->writes.back().child == child)
          doubt_if_recent(state->writes.back(), down.mapped());
    });
  }

  /// Records that a fop on the file, sent at `sent_at`, has succeeded on `child`.
  template <class F>
  void record(Inode& inode, Child child, Nanos sent_at) {
    std::vector<Writes>& all = state_of(inode).writes;
    if (!all.empty() && all.back().child != child) all.back().has_left = true;
    const bool is_known = !all.empty() && !all.back().has_left;
    if constexpr (AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill>) {
      if (!is_known) all.push_back({.child = child});
      all.back().last_at = lane().now();
    } else if (std::same_as<F, Fsync> && is_known) {
      all.back().doubted_at.reset();  // the subvolume has just vouched for them
      if (all.back().last_at <= sent_at) all.pop_back();
    }
  }

  /// Records that an fsync has failed on `child`. EIO tells the caller of a possible loss there.
  void record_failed_sync(Inode& inode, Child child, const Error& error) {
    for (Writes& writes : state_of(inode).writes)
      if (error == Errno::io && writes.child == child && !writes.has_left)
        writes.doubted_at.reset();
  }

  /// Completes an fsync that has succeeded on `current`. The migration is over by then, so the
  /// migrator's sync of the source has revealed any failed write-back.
  /// errors  io: writes to an earlier subvolume may be lost
  /// Suspends; cost 0, or 1 round trip for each subvolume that the file left with unsynced writes
  Result<Void> complete_sync(Call& call, Inode& inode, Child current, Nanos sent_at) {
    record<Fsync>(inode, current, sent_at);
    std::set<Child> left;
    bool may_be_lost = false;
    std::erase_if(state_of(inode).writes, [&](const Writes& writes) {
      if (writes.has_left) left.insert(writes.child);
      may_be_lost |= is_in_doubt(writes, inode);
      return writes.has_left;
    });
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
    if (may_be_lost) return report_loss(inode, went_down);
    ledger::Account* const account = ledger::find_account(inode, xlator());
    return account ? account->report() : Void{};
  }

  /// A volume with one subvolume keeps the records too, for the graph that has more. Suspends.
  Result<Fsync::Reply> sync_single(Call& call, Fsync& op) {
    const InodePtr inode = op.fd->inode();
    const Nanos sent_at = lane().now();
    Result<Fsync::Reply> reply = xlator().next(call, op);
    if (!reply) record_failed_sync(*inode, 0, reply.error());
    if (reply) TRY_VOID(complete_sync(call, *inode, 0, sent_at));
    return reply;
  }

  /// Continues the records of the previous graph. A doubt about a subvolume that has left the
  /// volume can never end, so it becomes a loss.
  void take_over(UnsyncedWrites& old) {
    std::vector<std::optional<Child>> heirs;
    for (const Xlator* subvolume : old.xlator().children()) heirs.push_back(heir_of(*subvolume));
    old.inodes().for_each([&](Inode& file) {
      const auto* before = file.slots().get<InodeState>(old.index());
      if (!before || before->writes.empty()) return;
      const InodePtr inode = inodes().intern(file.gfid(), file.type());
      for (Writes writes : before->writes) {
        const bool is_in_doubt = old.is_in_doubt(writes, file);
        if (const std::optional<Child> heir = heirs[writes.child]) {
          writes.doubted_at = is_in_doubt ? std::optional(lane().now()) : std::nullopt;
          if (old.down_since_.contains(writes.child))
            doubt_if_recent(writes, old.down_since_[writes.child]);
          writes.child = *heir;
          state_of(*inode).writes.push_back(writes);
        } else if (is_in_doubt) {
          ledger::account_of(*inode, xlator())
              .owe_to_next_sync(report_loss(*inode, went_down).error());
        }
      }
    });
  }

 private:
  static constexpr const char* went_down =
      "its subvolume went down with unsynced writes, and the file has migrated since";

  void doubt_if_recent(Writes& writes, Nanos down_at) const {
    if (!writes.has_left && down_at - writes.last_at < ledger::written_back_after)
      writes.doubted_at = lane().now();
  }

  /// The subvolume that has a brick of `old`, which belongs to the previous graph. Only bricks keep
  /// their names when the replica count changes or a subvolume is removed.
  std::optional<Child> heir_of(const Xlator& old) const {
    const Xlator* part = old.children().empty() ? xlator().graph().find(old.name()) : nullptr;
    for (; part && !part->parents().empty(); part = part->parents().front())
      for (const Child child : all_)
        if (xlator().children()[child] == part) return child;
    for (const Xlator* brick : old.children())
      if (const std::optional<Child> heir = heir_of(*brick)) return heir;
    return std::nullopt;
  }

  /// A doubt ends if the outage is known to have cost the file nothing. That stays known if a brick
  /// fails again before the next fsync.
  bool is_in_doubt(const Writes& writes, Inode& file) const {
    return writes.doubted_at &&
           !has_kept(*xlator().children()[writes.child], file, *writes.doubted_at);
  }

  /// Whether each brick of `subvolume` has been connected after `time`, and has shown that it had
  /// not lost the file's changes with its cache by then.
  static bool has_kept(const Xlator& subvolume, Inode& file, Nanos time) {
    if (const auto* brick = dynamic_cast<const ledger::Brick*>(&subvolume)) {
      const ledger::Account* account = ledger::find_account(file, subvolume);
      return brick->reveals_crashes() && brick->lost_at() > time &&
             (!account || account->crashed_at() > time);
    }
    const auto is_intact = [&](const Xlator* child) { return has_kept(*child, file, time); };
    return !subvolume.children().empty() && std::ranges::all_of(subvolume.children(), is_intact);
  }

  std::unexpected<Error> report_loss(const Inode& inode, const char* cause) const {
    log_.error("fsync of <gfid:{}> fails: {}; write the data again", inode.gfid().text(), cause);
    std::unexpected<Error> lost = raise(Errno::io, cause);
    lost.error().xdata.set_int(recovery_keys::earlier_loss, 1);
    return lost;
  }

  std::map<Child, Nanos> down_since_;
};

}  // namespace ashlar::distribute
