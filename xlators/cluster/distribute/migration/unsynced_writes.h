// Makes fsync report writes that a subvolume may have lost before their file migrated away.
//
// A subvolume reports the loss of unsynced writes to the next fsync that it gets. After a
// migration, that fsync goes to another subvolume, which has a durable copy of the damaged file
// and knows of no loss. So the client remembers where it has unsynced writes. If that subvolume was
// down before the client sees the file elsewhere, the next fsync fails once.
#pragma once

#include <map>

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
    inodes().for_each([&](Inode& inode) {
      auto* state = inode.slots().get<InodeState>(index());
      if (state && state->writes.child == child &&
          down.mapped() - state->writes.last_at < written_back_after)
        state->writes.is_in_doubt = true;
    });
  }

  /// Records that a fop on the file, sent at `sent_at`, has succeeded on `child`.
  /// errors  io: the fop is an fsync, and earlier writes may be lost
  template <class F>
  Result<Void> record(Inode& inode, Child child, Nanos sent_at) {
    InodeState::Writes& writes = state_of(inode).writes;
    if (writes.child && writes.child != child)
      writes = {.may_be_lost = writes.may_be_lost || writes.is_in_doubt};
    if constexpr (AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill>) {
      writes.child = child;
      writes.last_at = lane().now();
    } else if constexpr (std::same_as<F, Fsync>) {
      const bool may_be_lost = std::exchange(writes.may_be_lost, false);
      writes.is_in_doubt = false;  // the subvolume has just vouched for them
      if (writes.last_at <= sent_at) writes.child.reset();
      if (may_be_lost) return std::unexpected(report_loss(inode));
    }
    return Void{};
  }

 private:
  /// A brick's kernel writes changes back long before they reach this age.
  static constexpr Nanos written_back_after = std::chrono::minutes(10);

  Error report_loss(const Inode& inode) const {
    constexpr const char* cause =
        "its subvolume went down with unsynced writes, and the file has migrated since";
    log_.error("fsync of <gfid:{}> fails: {}; write the data again", inode.gfid().text(), cause);
    return raise(Errno::io, cause).error();
  }

  std::map<Child, Nanos> down_since_;
};

}  // namespace ashlar::distribute
