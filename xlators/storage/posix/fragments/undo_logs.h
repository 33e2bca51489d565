// Undo logs, with which a fragment of a dispersed file can return to its last synced state.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "core/storage/files.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/sync_mark.h"
#include "xlators/storage/posix/fragments/undo_slots.h"

namespace ashlar::posix {

class Brick;
class DataFile;

/// The synced bytes that writes have replaced in fragments of dispersed files. They are on the
/// disk, in .glusterfs/undo/GFID or in a slot, before the write begins, so that all bricks can
/// return to the same state after a power loss.
///
/// Any thread. The callers must serialize the use of one file's log. Everything may block.
class UndoLogs {
 public:
  /// Finds the logs that the last process left. `brick` must outlive this object.
  /// errors  those of reading their directory, and of restoring them from their slots
  Errno open(const Brick& brick);
  /// The files that have a log, even an obsolete or empty one. These two do not block.
  std::vector<Gfid> files();
  bool has_log(const Gfid& gfid);

  /// The state to which the file's log leads back; empty if it has none.
  /// cost  none, except at the first use of a log of the last process. errors  those of reading it
  Result<std::optional<SyncPoint>> base_of(const Gfid& gfid);
  /// Makes sure that the log holds what `file` had at `base` in these ranges, which are in
  /// ascending order. A log for another base is replaced.
  /// is_first_write  nothing has changed the fragment since `base`
  /// cost  none if all ranges are saved already or lie behind `base`, else 1 sync
  Result<Void> save(const Gfid& gfid, const DataFile& file, const SyncPoint& base,
                    std::span<const write_ranges::Range> ranges, bool is_first_write);
  /// The ranges that restore() would write, in ascending order.
  Result<std::vector<write_ranges::Range>> saved_ranges(const Gfid& gfid, const SyncPoint& base);
  /// Writes the saved bytes back to `file`, if the log leads to `base`. The log stays.
  Result<Void> restore(const Gfid& gfid, const DataFile& file, const SyncPoint& base);
  /// Removes the file's log, if it has one.
  void remove(const Gfid& gfid);

 private:
  struct Index {
    bool is_loaded = false;
    std::optional<SyncPoint> base = {};
    std::map<std::uint64_t, std::uint64_t> saved = {};  ///< From begin to end; ranges never touch.
    std::uint64_t file_bytes = 0;
    bool has_durable_name = false;
    bool is_reusable = false;   ///< The file exists, and no slot has ever had a copy of it.
    UndoSlots::Hold slot = {};  ///< Set while only the copy is durable.
    /// The content of the log meanwhile, because a failed write-back could drop it from the file.
    std::vector<std::byte> unsynced = {};
  };

  /// Null if there is no log.
  Result<std::shared_ptr<Index>> find(const Gfid& gfid);
  Result<Void> add(const Gfid& gfid, const DataFile& file, const SyncPoint& base,
                   std::span<write_ranges::Range> missing, Index& index, bool may_use_slot);
  Result<Descriptor> open_log(const Gfid& gfid, int flags = 0) const;
  Result<Descriptor> create_log(const Gfid& gfid) const;
  Result<Void> sync_log(int log, Index& index);
  bool copy_to_slot(const Gfid& gfid, int log, std::uint64_t bytes, Index& index);
  Result<Void> recover(const UndoSlots::Copy& copy);

  const Brick* brick_ = nullptr;
  int private_dir_ = -1;
  UndoSlots slots_;
  std::mutex mutex_;  ///< Protects the map, not the indexes.
  std::unordered_map<Gfid, std::shared_ptr<Index>, GfidHash> logs_;
};

}  // namespace ashlar::posix
