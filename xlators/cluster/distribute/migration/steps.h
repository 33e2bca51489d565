// The steps of the migration protocol that both the migrator and clients perform.
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Durability;

/// The two ends of a copy. The fds may be anonymous.
struct CopyEnds {
  InodePtr inode;
  Child source = 0, target = 0;
  FdPtr from, to;
};

/// A client copies its own changes to the target, and finishes or undoes a migration whose migrator
/// has died. It uses the same code as the migrator (docs/internals/migration.md).
class MigrationSteps : Component {
 public:
  MigrationSteps(Context& context, Durability& durability)
      : Component(context), durability_(durability) {}

  /// Reads the state of the file on one subvolume.
  /// errors  those of the subvolume. Suspends; cost 1 round trip
  Result<MigrationState> read_state(Call& call, const InodePtr& inode, Child child);
  /// Returns fewer than `size` bytes only if the file ends there. Suspends; cost 1 round trip
  Result<Payload> read_block(Call& call, const FdPtr& fd, Child child, std::uint64_t offset,
                             std::uint32_t size);
  /// Syncs the target if it is complete. It stays complete across a power loss, and must not lose a
  /// change that a client copied to it after the migrator died.
  /// Suspends; cost 0, or 1 round trip
  Result<Void> sync_if_complete(Call& call, const CopyEnds& ends, const Iatt& target);
  /// Copies all of a range that was just written. The caller holds the copy lock. Suspends; cost 2
  /// round trips for each MiB
  Result<Void> copy_written(Call& call, const CopyEnds& ends, std::uint64_t offset,
                            std::uint64_t size);
  /// Copies the data between two offsets and skips holes, so the target must have only zeros there.
  /// The caller holds the copy lock.
  /// Suspends; cost 2 round trips for each data extent, and 2 for each MiB
  Result<Void> copy_range(Call& call, const CopyEnds& ends, std::uint64_t offset,
                          std::uint64_t end);
  /// Turns the target into an ordinary file. Repeating this changes nothing. Suspends; cost 3 round
  /// trips
  Result<Void> finish_target(Call& call, const InodePtr& inode, Child target,
                             const MigrationState& seen);
  /// Writes and syncs the source's mode again; call before discarding the target. A migrator may
  /// have died when only some bricks of the source had the linkto mode. Self-heal or a power loss
  /// could restore that mode, and then neither end would be the file. The caller holds the copy
  /// lock.
  /// Suspends; cost 0, or 2 round trips, seldom more
  Result<Void> confirm_source(Call& call, const InodePtr& inode, Child source,
                              const MigrationState& seen);
  /// Removes the xattrs of a migration from a file that has its own mode again. The linkto xattr
  /// goes last, because a rebalance recognizes an unfinished migration by it.
  /// Suspends; cost 1 round trip
  Result<Void> drop_migration_xattrs(Call& call, const InodePtr& inode, Child child);
  /// Waits until a complete target has replaced the source. If the migrator has died, finishes or
  /// undoes the migration. Returns true if the target is the file, and false if the source is.
  /// The target can also be the file through a later migration, which has replaced its content.
  /// Suspends
  Result<bool> await_switch(Call& call, const InodePtr& inode, Child target, Child source);
  /// Applies `change` to the mode by compare-and-swap, starting from the mode `seen`. If a client
  /// has changed the mode, its mode is changed instead; GlusterFS's bricks show the older mode
  /// until then. Returns the mode before the change.
  /// Suspends; cost 1 round trip, seldom more
  Result<std::uint32_t> exchange_mode(Call& call, const InodePtr& inode, Child child,
                                      std::uint32_t seen,
                                      const std::function<std::uint32_t(std::uint32_t)>& change);
  /// Records that the data in one end of a migration does not count, so that it is never recovered
  /// (namespace/last_copy.cc). The other end must be durable.
  /// Suspends; cost 1 round trip
  Result<Void> set_disposable(const Call& call, const InodePtr& inode, Child child);
  /// Turns one end of a migration into a linkto file that power loss cannot turn back into the
  /// file. The other end must be durable.
  /// seen_mode  if given, an end with another mode stays, and this fails as if a lock were lost
  /// Suspends; cost 3 round trips
  Result<Void> discard_copy(Call& call, const InodePtr& inode, Child child,
                            std::optional<std::uint32_t> seen_mode = {});

 private:
  Result<Void> copy_block(Call& call, const CopyEnds& ends, std::uint64_t offset,
                          std::uint32_t size, bool& at_end);
  Result<bool> switch_locked(const Call& caller, const InodePtr& inode, Child target, Child source);
  Result<Void> copy_acl(Call& call, const InodePtr& inode, Child source, Child target);

  Durability& durability_;
};

}  // namespace ashlar::distribute
