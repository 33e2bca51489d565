// Copier: copies the state that a brick had at one instant, while fops go on changing it.
// docs/internals/snapshots.md describes the algorithm.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/sync.h"
#include "xlators/storage/posix/snapshots/brick_copy.h"
#include "xlators/storage/posix/snapshots/gate.h"

namespace ashlar::posix {

/// A crawl copies the whole tree. A fop calls the `preserve` methods first, so that the crawl finds
/// the old state of everything that has changed.
///
/// On the lane. Every method that returns a Result suspends; after an error the copy is useless.
class Copier {
 public:
  /// What the translator has in memory about an object.
  struct Cached {
    SharedFd directory;
    std::optional<Mdata> unwritten_times;
  };
  using Cache = std::function<Cached(const Gfid&)>;
  static constexpr std::uint64_t to_end = UINT64_MAX;

  Copier(const Brick& source, BrickCopy& copy, Cache cache)
      : source_(source), copy_(copy), cache_(std::move(cache)) {}

  /// Call this before a change of the object's attributes, and of `size` bytes at `offset`.
  Result<Void> preserve(const Gfid& gfid, std::uint64_t offset = 0, std::uint64_t size = 0);
  /// Call this before the name is created or removed. It also preserves the attributes of the
  /// directory, and of the object that has the name.
  Result<Void> preserve_name(const Gfid& directory, const std::string& name);
  /// Call this before an object is created with this gfid.
  Result<Void> preserve_absence(const Gfid& gfid);
  /// Call this when an object has lost its last name.
  void record_removal(const Gfid& gfid);
  /// A rename or rmdir needs a pass, after it has preserved its names. Handles of directories are
  /// missing or lead nowhere while it runs.
  Gate& moves() { return moves_; }

  /// Copies everything else. errors  canceled: after cancel()
  Result<Void> crawl();
  /// Call this after the crawl, when no other method is running.
  Result<Void> finish();
  /// Makes all running and later calls fail soon.
  void cancel() { is_canceled_ = true; }
  /// Closes all files, instead of finish(). Suspends.
  void release() {
    offload([this] { items_.clear(); });
  }

  std::uint64_t files() const { return files_; }
  std::uint64_t bytes() const { return bytes_; }
  /// The objects whose copies have only the essential xattrs.
  const std::set<Gfid>& lacking_xattrs() const { return lacking_xattrs_; }

 private:
  /// An object that a fop has preserved, or that the crawl is working on. For all others, a handle
  /// in the copy means that they are complete.
  struct Item {
    Mutex mutex;                     ///< Held while `copy` is used in offloaded work.
    std::optional<ObjectCopy> copy;  ///< Empty if the object was not found.
    std::map<std::uint64_t, std::uint64_t> uncopied;  ///< Ranges of data, from begin to end.
    /// Of a directory: the old objects of the changed names; a null gfid for none.
    std::map<std::string, Gfid> old_names;
    bool is_new = false, is_removed = false, is_entered = false;
  };
  using ItemPtr = std::shared_ptr<Item>;
  struct Entry {
    std::string name;
    Gfid gfid;
  };
  struct Level;

  // copier.cc
  /// `named`, if given, is a name of the object that has not changed.
  Result<ItemPtr> begin(const Gfid& gfid, const Node* named = nullptr);
  Result<std::optional<ObjectCopy>> begin_copy(const Gfid& gfid, const Node* named);
  Result<Void> copy_data(Item& item, std::uint64_t begin, std::uint64_t end);
  Result<Void> copy_piece(Item& item, std::uint64_t offset, std::uint64_t limit);
  /// Null if the directory has no handle that leads to it.
  Result<SharedFd> open_directory(const Gfid& gfid);
  /// Returns a null gfid if there is no such name, and a temporary one if the object has none.
  static Result<Gfid> identify(const Node& named);
  static bool is_temporary(const Gfid& gfid);

  // crawl.cc
  Result<Void> step(std::vector<Level>& levels);
  static Result<Void> read_names(Level& level);
  static Result<Void> read_entries(Level& level);
  Result<Void> copy_entry(std::vector<Level>& levels, const Entry& entry);
  Result<Level> enter(const Level* parent, const Entry& entry, const ItemPtr& item);
  Result<OpenDir> open_listing(const Level* parent, const Entry& entry, const Item& item);

  const Brick& source_;
  BrickCopy& copy_;
  const Cache cache_;
  std::unordered_map<Gfid, ItemPtr, GfidHash> items_;
  std::set<Gfid> temporary_gfids_, lacking_xattrs_;
  Gate moves_;
  bool is_canceled_ = false;
  std::uint64_t files_ = 0, bytes_ = 0;
};

}  // namespace ashlar::posix
