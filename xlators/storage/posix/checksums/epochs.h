// Epochs decides which files still have valid checksums after a power loss.
// docs/internals/checksums.md has the argument.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/result.h"

namespace ashlar::posix {

/// When a file or its checksums were last changed.
struct Stamp {
  std::uint32_t generation = 0;  ///< Drawn when checksums are switched on; never 0.
  std::uint32_t epoch = 0;
};

/// An epoch is the time between two checkpoints of features/index. The data and the checksums of
/// a file reach the disk separately, so a power loss invalidates the last three epochs.
///
/// Any thread. The methods that can fail block, and change nothing if they do.
class Epochs {
 public:
  /// In .glusterfs/unlink. GlusterFS and releases without checksums empty that directory when they
  /// start, which invalidates all checksums before they change a file.
  static constexpr const char* file_name = "checksum-epochs";

  /// Registers a change of file data for as long as it lasts.
  class Change {
   public:
    explicit Change(Epochs& epochs);
    ~Change() { --*counter_; }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;
    /// False while checksums are off.
    bool keeps_checksums() const { return keeps_checksums_; }

   private:
    std::atomic<std::uint32_t>* counter_;
    bool keeps_checksums_ = false;
  };

  /// `directory` stays open.
  explicit Epochs(int directory) : directory_(directory) {}

  /// Continues the generation that the file records, or else begins `new_generation`. Returns
  /// whether the previous process was killed and has left its changes in the page cache.
  /// cache_epoch  see Brick::cache_epoch()
  /// knows_running_changes  without them, a kill counts as a power loss
  Result<bool> enable(std::uint32_t new_generation, const std::string& cache_epoch,
                      bool knows_running_changes);
  /// Invalidates all checksums.
  Errno disable();
  /// Begins the next epoch after a checkpoint. If the sync has failed, it invalidates the last
  /// ones.
  Errno advance(bool is_synced);
  /// Call this after the last change and a sync of the file system.
  Errno record_clean_stop();
  /// Writes the record for a copy of the brick, which is synced before it is used.
  Errno copy_to(int directory);

  bool is_enabled() const { return is_enabled_; }
  /// True while a change is running that began before checksums were switched on.
  bool has_unchecked_changes() const { return unchecked_changes_ > 0; }
  /// The stamp for a change that begins now.
  Stamp current() const;
  /// Whether the checksums of a file with this stamp must match its data.
  bool is_valid(Stamp stamp) const;
  /// Whether they were kept up to date until a crash, if there was one.
  bool is_of_generation(Stamp stamp) const;
  /// Whether the file was not being changed at the last crash, but is older than that.
  bool precedes_crash(Stamp stamp) const;

  /// True from a power loss until end_awaiting_index(). No earlier stamp is valid meanwhile,
  /// because the index of recent changes may stand in for a later one.
  bool awaits_index() const;
  /// Whether an earlier process has left that work unfinished.
  bool has_awaited_index_before() const { return has_awaited_index_before_; }
  /// Without `is_complete`, the earlier stamps stay invalid.
  Errno end_awaiting_index(bool is_complete);
  /// True once after checksums have become invalid, or if files may lack checksums or a length.
  bool take_invalidation() { return has_invalidated_.exchange(false); }

 private:
  struct InvalidRange {
    std::uint32_t first = 0, last = 0;
  };
  struct Record {
    std::uint32_t generation = 0, epoch = 0;
    bool is_stopped = false;
    bool is_of_earlier_release = false;
    std::size_t cache_hash = 0;  ///< Of the writer's cache epoch; 0 if that is unknown.
    std::vector<InvalidRange> invalid = {};
    std::uint32_t unlisted_before = 0;  ///< See awaits_index(). 0 otherwise.
    bool invalidates(Stamp stamp) const;
    void invalidate_unlisted();
    /// Moves on so far that no existing stamp is recent any more.
    void skip_recent() { epoch += unsynced_epochs + 1; }
    void invalidate_recent();
  };
  /// The current epoch and the two before it can have changes that are not on the disk.
  static constexpr std::uint32_t unsynced_epochs = 3;

  std::optional<Record> read() const;
  Errno commit(Record record);

  const int directory_;
  std::mutex transition_;  ///< Held while the record is replaced, which waits for the disk.
  bool has_failed_sync_ = false, has_awaited_index_before_ = false;
  mutable std::mutex mutex_;
  Record record_;
  std::atomic<bool> is_enabled_ = false, has_invalidated_ = false;
  std::atomic<std::uint32_t> unchecked_changes_ = 0;
  std::array<std::atomic<std::uint32_t>, 2> changes_{};  ///< Running, of even and of odd epochs.
};

}  // namespace ashlar::posix
