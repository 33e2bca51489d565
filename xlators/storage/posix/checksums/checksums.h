// The block checksums of a brick: what all its files share. Fops use them through DataFile.
// See docs/internals/checksums.md.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/checksums/damage_list.h"
#include "xlators/storage/posix/checksums/epochs.h"
#include "xlators/storage/posix/checksums/running_changes.h"

namespace ashlar::posix {

class FileChecksums;

/// Any thread. Everything may block.
class Checksums {
 public:
  /// In .glusterfs. It holds the checksum files and the scrubber's state.
  static constexpr const char* directory = "checksums";

  /// The arguments must outlive this object. Checksums are off until enable().
  Checksums(const Brick& brick, const Log& log)
      : brick_(brick), log_(log), epochs_(brick.unlink_dir()) {}

  /// Switches the checksums on, and completes those of the changes that a kill has interrupted.
  /// new_generation  see Epochs::enable()
  Errno enable(std::uint32_t new_generation);

  const Brick& brick() const { return brick_; }
  const Log& log() const { return log_; }
  Epochs& epochs() { return epochs_; }
  RunningChanges& running_changes() { return running_changes_; }
  DamageList& damage() { return damage_; }
  /// The blocks and files that the self-heal daemon is to compare with the other bricks.
  DamageList& unconfirmed() { return unconfirmed_; }

  /// Returns the one object for the file. The inode number tells a file that is unlinked but open
  /// from a new one with the same gfid.
  std::shared_ptr<FileChecksums> of(const Gfid& gfid, ino_t ino);
  /// Call this before `st`, the attributes of `node`, are used. If another program has changed the
  /// length of the file, this restores the length and updates `st`. The blocks that were lost are
  /// bad from then on.
  /// cost  1 syscall; none for a file that is in use, and while checksums are off
  /// errors  io: the length is wrong and cannot be restored · the file system's
  Errno check_length(const Gfid& gfid, const Node& node, struct stat& st);
  /// Lists the file as damaged, because only its handle is left.
  void report_nameless(const Gfid& gfid);
  /// Takes the file off the damage list, as repaired, if it was nameless and has a name again.
  void recheck_name(const Gfid& gfid);
  /// Call this when the file is gone. cost  1 syscall; none while checksums are off
  void remove(const Gfid& gfid);
  /// While it exists, the scrubber keeps the checksums of a new file that has no handle yet.
  class Reservation {
   public:
    Reservation(Checksums& checksums, const Gfid& gfid);
    ~Reservation();
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;

   private:
    Checksums& checksums_;
    const Gfid gfid_;
  };
  bool is_reserved(const Gfid& gfid);
  /// Frees the space of all checksums, after epochs().disable().
  Errno remove_all();

  /// The path of a file's checksum file, relative to .glusterfs.
  static std::string path_of(const Gfid& gfid);
  /// Creates the directories of such a path.
  Errno make_directories(const std::string& path) const;

  /// Other bricks have replicas or fragments of the files.
  std::atomic<bool> has_peers = false;
  /// The index of recent changes has a durable entry for each file that is overwritten. It is
  /// cleared before the index is given up.
  std::atomic<bool> has_index = false;
  /// The files that have lost their checksums to an error, or could not get any.
  std::atomic<std::uint64_t> unprotected_files = 0;
  /// Called, on any thread, when a file gets its first bad block. Set it before the first fop.
  std::function<void(const Gfid&)> on_corrupt = [](const Gfid&) {};

 private:
  /// Each may hold a descriptor.
  static constexpr std::size_t cached_files_max = 1024;
  using Files = std::list<std::shared_ptr<FileChecksums>>;
  std::shared_ptr<FileChecksums> find_locked(const Gfid& gfid, ino_t ino);
  void complete(const IntendedChange& change);
  void evict_locked(Files::iterator file, Files& evicted);

  const Brick& brick_;
  const Log& log_;
  Epochs epochs_;
  RunningChanges running_changes_;
  std::vector<Gfid> reserved_;  ///< Guarded by mutex_.
  DamageList damage_, unconfirmed_;
  std::mutex mutex_;
  Files files_;  ///< Most recently used first.
  std::unordered_multimap<Gfid, Files::iterator, GfidHash> by_gfid_;
};

}  // namespace ashlar::posix
