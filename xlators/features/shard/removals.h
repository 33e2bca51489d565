// The removal of sharded files. See docs/internals/sharding.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "core/xlator.h"
#include "xlators/features/shard/size_keeper.h"
#include "xlators/features/shard/store.h"

namespace ashlar::shard {

/// Removes the shards of files that have lost their last name.
///
/// Before the name is removed, a marker in /.shard/.remove_me records which shards may exist. The
/// name then disappears in one operation, however large the file is. Any client of the volume
/// removes the shards afterwards, which also completes the work of a client that died. The shards
/// stay while the file is open, and a client that extends it also extends the marker. The size lock
/// is held from the marker to the unlink, so a concurrent writer is either covered by the marker or
/// sees that the name is gone.
class Removals {
 public:
  Removals(Xlator& owner, Store& store, const Log& log) : owner_(owner), store_(store), log_(log) {}

  /// A name that is about to be removed, and the locks held for it.
  struct Name {
    InodePtr inode;  ///< Null unless the name belongs to a sharded file.
    Gfid holder;     ///< What the name led to, sharded or not; null if it was free.
    bool is_last = false;
    std::uint64_t marker_size = 0;  ///< The file size that the marker covers, in bytes.
    std::uint64_t block_size = 0;
    std::uint64_t covered = 0;  ///< The file size that covers every shard that may exist.
    bool is_locked = false, is_marker_locked = false;
    LkOwner owner;
    std::optional<SizeKeeper::Hold> size;
    std::shared_ptr<const Void> removal;  ///< Keeps FileState::removal from expiring.
  };
  using HoldSize = std::function<Result<SizeKeeper::Hold>(const InodePtr& file)>;
  /// Takes the locks and writes the marker for the removal of a name.
  /// xdata  that of the unlink or rename, whose condition may spare the file its marker
  /// Suspends; cost 1 round trip; 4 for an open file; 7 for the last name of a file with shards
  Result<Name> begin(const Call& caller, const Loc& loc, const Dict& xdata,
                     const HoldSize& hold_size);
  /// Unlocks after the removal, whether or not it succeeded. Suspends; cost 0 to 1 round trip
  void end(const Call& caller, const Name& name);
  /// Records that the bricks have acknowledged the removal, which heal therefore cannot undo.
  void acknowledge(const Name& name);
  /// Writes a marker that covers at least `size` bytes. The caller holds the size lock.
  /// Suspends; cost 2 round trips, 3 to change an existing marker
  Result<Void> add_marker(const Call& caller, const Gfid& file, std::uint64_t block_size,
                          std::uint64_t size);
  /// For a file that may lose its last name, or have lost it, without a marker that covers `size`
  /// bytes. The background removal checks the file for some time. Does not suspend
  void watch(const Gfid& file, std::uint64_t block_size, std::uint64_t size);

  /// Returns nothing if the file is durably gone. Suspends
  Result<std::optional<Iatt>> base_of(const Gfid& file);
  /// Starts the background removal of shards. Called when the child is up.
  void start();
  void close() { nursery_.close(); }
  void set_rate(std::uint64_t at_once) { at_once_ = at_once; }
  std::uint64_t removed_files() const { return removed_files_; }

 private:
  /// The result of looking up a sharded file.
  struct Seen {
    Iatt stat;
    std::uint64_t block_size = 0;
    Sizes sizes;
    std::uint64_t reach = 0;
    std::uint32_t links = 0;  ///< The lowest link count among the replicas.
    bool is_open = false;
    /// The file size that covers every shard that may exist.
    std::uint64_t covered() const {
      return reach == 0 ? sizes.size : std::max(sizes.size, (reach + 1) * block_size);
    }
  };
  struct Watched {
    std::uint64_t block_size = 0, size = 0;
    Nanos since{0};
  };
  Result<std::optional<Seen>> look(const Call& caller, const Loc& loc, Gfid* holder = nullptr);
  Result<bool> lock_and_add_marker(const Call& caller, const Loc& loc, const HoldSize& hold_size,
                                   Name& name);
  Result<Void> lock_file(const Name& name, EntrylkCmd cmd);
  Result<Void> lock_marker(const Gfid& file, const LkOwner& owner, EntrylkCmd cmd);
  Result<Void> make_directories(const Call& caller);
  Result<Void> write_marker(const Call& caller, const Gfid& file, std::uint64_t block_size,
                            std::uint64_t size);
  InodePtr markers() const { return owner_.inodes().intern(markers_gfid, S_IFDIR); }

  void wake();
  void work();
  void check_watched();
  Result<bool> check_watched(const Gfid& file, const Watched& watched);
  Result<std::vector<Gfid>> list();
  Result<bool> remove_shards_of(const Gfid& file);
  Result<bool> remove_locked(const Gfid& file);

  Xlator& owner_;
  Store& store_;
  const Log& log_;
  std::uint64_t at_once_ = 100;
  std::uint64_t removed_files_ = 0;
  /// Marked files that still exist, with the time at which this client first saw each.
  std::map<Gfid, Nanos> kept_since_;
  std::map<Gfid, Watched> watched_;
  /// Files that may still have shards, and whose last name this client has removed.
  std::set<Gfid> acknowledged_;
  bool is_wanted_ = false;
  Condition wanted_;
  Nursery nursery_;
};

}  // namespace ashlar::shard
