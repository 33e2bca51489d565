// Tracks which names and attributes the kernel may have cached.
#pragma once

#include <map>
#include <unordered_map>
#include <vector>

#include "xlators/mount/fuse/cache/invalidator.h"
#include "xlators/mount/fuse/mount_options.h"
#include "xlators/mount/fuse/node_table.h"

namespace ashlar::fuse {

/// Chooses the timeouts of the names, negative entries and attributes that the kernel is given,
/// and records which of them may still be valid, so that a granted lock can revoke them.
///
/// Times are lane times. `asked` is when the bricks were asked; timeouts are in seconds.
/// cost  one record for each name and inode that was handed out within its timeout
class KernelCache {
 public:
  KernelCache(const MountOptions& options, const Lane& lane) : options_(options), lane_(lane) {}

  /// The timeout of a name of `node`. The kernel caches one name of a file at a time, so that an
  /// open has few names to verify.
  double grant_name(Node& node, EntryName name, Nanos asked);
  /// The timeout of a negative entry.
  double grant_absence(EntryName name, Nanos asked);
  /// The timeout of `stat`, which is about to replace the node's attributes.
  double grant_attributes(Node& node, const Iatt& stat, Nanos asked);
  /// Whether the kernel may have cached attributes of another version than the one that was
  /// reported last. If so, the caller must invalidate them before it suspends.
  bool take_outdated_attributes(const Node& node);

  /// Whether the kernel may still reach the node through Node::cached_name without a lookup.
  bool has_name(const Node& node) const;
  void removed(const EntryName& name) { names_.erase(name); }
  /// The kernel moves a cached name together with its timeout.
  void renamed(NodeTable& nodes, const EntryName& from, const EntryName& to);

  /// A lock was granted: replies to earlier requests are not cached from now on.
  void lock_granted() { locked_at_ = lock_used_at_ = lane_.now(); }
  /// A lock was granted that needs no invalidation.
  void lock_granted_again() { lock_used_at_ = lane_.now(); }
  Nanos locked_at() const { return locked_at_; }
  /// A lock was granted within the last two seconds.
  bool are_locks_in_use() const { return lock_used_at_ >= lane_.now() - std::chrono::seconds(2); }
  /// See Invalidator::can_expire(). A revocation would otherwise detach the mounts on files.
  void set_can_expire(bool can_expire) { can_expire_ = can_expire; }
  /// On a kernel that cannot expire names, stops granting those of files, and returns when the
  /// earlier ones end. It gives up on timeouts that are longer than the default.
  Nanos end_names_of_files();
  /// Returns the notifications that revoke everything. One revocation runs at a time.
  std::deque<Invalidator::Item> begin_revocation();
  /// The kernel has handled those notifications.
  void end_revocation() { being_revoked_ = {}; }

  /// A name that the kernel may have cached, for the next client of the mount.
  struct SavedName {
    EntryName name;
    std::int64_t left_ns = 0;
    std::uint64_t node = 0;
    bool is_dir = false;
  };
  std::vector<SavedName> save() const;
  /// Takes over from an earlier client: the kernel may have these names, and any attributes of any
  /// node.
  void restore(NodeTable& nodes, const std::vector<SavedName>& names);
  /// The earlier client has crashed, so the kernel may have names that no lock can revoke.
  void assume_unknown_names();
  /// When those names have expired.
  Nanos unknown_names_end() const { return unknown_names_end_; }

 private:
  struct Grant {
    Nanos until{0};
    std::uint64_t node = 0;  ///< 0 for a negative entry.
    bool is_dir = false;
  };
  /// Of two overlapping replies the kernel keeps the first that it sees, which may be the older
  /// one. So every version that was handed out since the last invalidation counts.
  struct AttributeGrant {
    Nanos until{0};
    FileVersion version;
    bool has_other_versions = false;
  };
  using AttributeGrants = std::unordered_map<std::uint64_t, AttributeGrant>;

  Nanos end_of(double timeout_s) const;
  void sweep();

  const MountOptions& options_;
  const Lane& lane_;
  std::map<EntryName, Grant> names_;
  AttributeGrants attributes_, being_revoked_;  ///< By node.
  std::size_t sweep_at_ = 0;                    ///< A number of records.
  Nanos locked_at_ = Nanos::min(), lock_used_at_ = Nanos::min();
  Nanos unknown_names_end_ = Nanos::min();
  bool can_expire_ = true;
  Nanos file_names_end_ = Nanos::min(), withholds_file_names_until_ = Nanos::min();
};

}  // namespace ashlar::fuse
