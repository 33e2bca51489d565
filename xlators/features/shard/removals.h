#pragma once

#include <functional>
#include <map>
#include <optional>

#include "core/xlator.h"
#include "xlators/features/shard/size_keeper.h"
#include "xlators/features/shard/store.h"

namespace ashlar::shard {

/// Files that lose their last name, and their shards.
///
/// Before the name goes, a mark in /.shard/.remove_me tells which shards there are. The name is gone
/// with one operation, however large the file; any client of the volume removes the shards after it,
/// and goes on with what one left that died. While somebody has the file open, its shards stay. Who
/// makes it longer then marks what he adds: from mark to removal the size is held, so that he either
/// was seen or sees that the name is gone.
/// source  `spec/cluster.md` §5.4
class Removals {
 public:
  Removals(Xlator& owner, Store& store, const Log& log) : owner_(owner), store_(store), log_(log) {}

  /// A name that is about to go, and what is locked for it.
  struct Name {
    InodePtr inode;  ///< Null: no sharded file has the name.
    bool is_last = false;
    std::uint64_t marker_size = 0;  ///< Bytes of the file whose shards the mark covers.
    bool is_locked = false, is_marker_locked = false;
    LkOwner owner;
    std::optional<SizeKeeper::Hold> size;
  };
  using HoldSize = std::function<Result<SizeKeeper::Hold>(const InodePtr& file)>;
  /// Suspends; cost 1 round trip; 4 for a file that is open; 7 for the last name of one that has shards
  Result<Name> begin(const Call& caller, const Loc& loc, const HoldSize& hold_size);
  /// The name is gone, or it was not to be. Suspends; cost 0 to 1 round trip
  void end(const Call& caller, const Name& name);
  /// Leaves a mark that covers so many bytes at least. The size is held.
  /// Suspends; cost 2 round trips, 3 to change it
  Result<Void> add_marker(const Call& caller, const Gfid& file, std::uint64_t block_size,
                    std::uint64_t size);

  /// The volume is there: shards that were left are removed from now on.
  void start();
  void close() { nursery_.close(); }
  void set_rate(std::uint64_t at_once) { at_once_ = at_once; }
  std::uint64_t removed_files() const { return removed_files_; }

 private:
  /// What a lookup tells of a sharded file.
  struct Seen {
    Iatt stat;
    std::uint64_t block_size = 0;
    Sizes sizes;
    std::uint64_t reach = 0;
    std::uint32_t links = 0;  ///< Of the copy that has the fewest.
    bool is_open = false;
    /// Bytes that shards may hold.
    std::uint64_t covered() const {
      return reach == 0 ? sizes.size : std::max(sizes.size, (reach + 1) * block_size);
    }
  };
  Result<std::optional<Seen>> look(const Call& caller, const Loc& loc);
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
  Result<std::vector<Gfid>> list();
  Result<bool> remove_shards_of(const Gfid& file);
  Result<bool> remove_locked(const Gfid& file);
  Result<std::optional<Iatt>> base_of(const Gfid& file);

  Xlator& owner_;
  Store& store_;
  const Log& log_;
  std::uint64_t at_once_ = 100;
  std::uint64_t removed_files_ = 0;
  /// Marked files that are there still: when that was first seen.
  std::map<Gfid, Nanos> kept_since_;
  bool is_wanted_ = false;
  Condition wanted_;
  Nursery nursery_;
};

}  // namespace ashlar::shard
