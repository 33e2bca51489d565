// Salvage: the files that repairs have removed from this brick (docs/guide/salvage.md).
//
// A brick frees content only at an application's request, or after it has kept the content here.
// A kept file has no other link, because link counts tell the brick how many names a file has.
#pragma once

#include <sys/statvfs.h>

#include <mutex>
#include <set>

#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/salvage/freed_space.h"

namespace ashlar::posix {

struct Settings;

/// All methods may run on any thread, and all but the inline ones block.
class Salvage {
 public:
  /// The name of a kept file has all these values, so that a start reads only the directory.
  struct Entry {
    std::int64_t removed_s = 0;
    Gfid gfid;
    std::uint64_t allocated_bytes = 0;
    bool is_rolled_back = false;  ///< A copy of a fragment from before its rollback.

    auto operator<=>(const Entry&) const = default;
    /// Relative to .glusterfs.
    std::string path() const;
  };

  Salvage(const Brick& brick, const Log& log, std::function<std::int64_t()> now_s)
      : brick_(brick), log_(log), now_s_(std::move(now_s)) {}

  /// Reads the directory, and collects the files that were marked when the brick stopped.
  /// The `spared` entries of the unlink directory stay there, and their marks are added to them.
  Result<Void> load(std::vector<std::string>& spared);
  void set_period(std::int64_t period_s) { period_s_ = period_s; }
  bool is_enabled() const { return period_s_ != 0; }
  /// The most space that salvage may take, apart from the copies of rolled-back fragments.
  Result<std::uint64_t> capacity_bytes() const;
  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t files() const { return files_; }

  /// Moves a file here if it has content and `file` is its only link. Otherwise, and if the disk is
  /// full, the file stays for the caller to remove.
  Result<Void> keep(const Node& file, const Gfid& gfid);
  /// Moves the copy of a fragment here. `changed_s` is the fragment's ctime.
  /// errors  those of the file system
  Result<Void> keep_rolled_back(const Node& copy, const Gfid& gfid, std::int64_t changed_s);
  /// Records that a file which is about to enter the unlink directory must be kept. Returns false
  /// if it has no content, or the disk is full.
  Result<bool> mark(const Node& file, const struct stat& st, const Gfid& gfid);
  /// Keeps the file in the unlink directory if it is marked, and removes the mark. After an error,
  /// which it logs, the file and the mark stay until the next start.
  bool collect(const Gfid& gfid);

  /// Evicts the oldest files until `wanted_bytes` and a margin are free.
  /// cost  1 syscall if they are free already
  void make_room(std::uint64_t wanted_bytes);
  /// As above, beyond storage.reserve.
  void make_room(std::uint64_t wanted_bytes, const Settings& settings);
  /// Whether make_room() would evict, if there were something to evict.
  bool lacks_room(std::uint64_t wanted_bytes, const Settings& settings);
  /// Evicts the files whose period has ended.
  void expire();

  /// Returns the copies of a file, or of all files if `gfid` is null, oldest first.
  std::vector<Entry> entries(const Gfid& gfid = {}) const;
  Node node(const Entry& entry) const { return Node::of_name(brick_.private_dir(), entry.path()); }
  /// Makes the copy the handle of its gfid, which must have none.
  Result<Void> restore(const Entry& entry);
  Result<Void> purge(const Entry& entry);

 private:
  Result<bool> is_worth_keeping(const Node& file, const struct stat& st) const;
  Result<Void> admit(const Node& file, const struct stat& st, Entry entry);
  Result<struct statvfs> measure() const;
  struct Room {
    std::uint64_t bytes = 0, inodes = 0;
    bool is_zero() const { return bytes == 0 && inodes == 0; }
  };
  Room shortfall(std::uint64_t wanted_bytes, double wanted_percent);
  void evict_for(std::uint64_t wanted_bytes, double wanted_percent);
  // The caller of these holds `mutex_`.
  void add(const Entry& entry);
  void forget(const Entry& entry);
  Result<Void> remove(const Entry& entry);
  void evict(Entry entry);
  void evict_oldest() { evict(*entries_.begin()); }

  const Brick& brick_;
  const Log& log_;
  const std::function<std::int64_t()> now_s_;
  std::atomic<std::int64_t> period_s_ = INT64_MAX;
  /// Held while a file is freed, so that a change which needs the space waits for it.
  mutable std::mutex mutex_;
  std::set<Entry> entries_;
  std::atomic<std::uint64_t> bytes_ = 0, files_ = 0;
  std::uint64_t rolled_back_bytes_ = 0;  ///< A part of `bytes_`.
  std::mutex freed_mutex_;
  FreedSpace freed_bytes_, freed_inodes_;
  std::mutex marks_mutex_;
  std::set<Gfid> marks_;
};

}  // namespace ashlar::posix
