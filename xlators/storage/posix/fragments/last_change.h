// The brick's part in making a change of cluster/disperse atomic: it takes effect on enough bricks
// or on none. Each brick keeps a record of an object's last change (see ChangeRecords) until the
// client commits it. protocol/keys/disperse.inc has the requests.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include "core/dict.h"
#include "core/log.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"

/// Any thread; the caller holds the object's update lock.
namespace ashlar::posix {

/// The parameters of a write that also advances the version and sets the size.
struct VersionedWrite {
  std::uint64_t step = 0, size = 0, targets = 0;
  UnsyncedWrite unsynced;
  /// Returns nothing for an ordinary write.
  static std::optional<VersionedWrite> of(const Dict& xdata);
  /// Whether the write is known to lower the file's size, as the first step of a truncation.
  /// cost  1 syscall
  bool shrinks(const Node& file) const;
};

/// Writes `data` at `offset`, and returns as DataFile::write.
using RangeWriter = std::function<ssize_t(std::uint64_t offset, const Payload& data)>;

/// Saves the old bytes, calls `write` for each of `ranges` with its part of `data`, advances the
/// version and sets the size. `file` is open for reading and writing, and `st` has its attributes
/// before the write. On failure it restores the old bytes. If that fails too, it marks the fragment
/// as failed, and the error has write_ranges::not_restored. Returns as prepare_unsynced_write.
/// cost  4 syscalls beyond the writes (version and size, read and written), 1 more for each range
///       that replaces data, and those of ChangeRecords::write and prepare_unsynced_write
/// errors  those of the writes; nospc after a short write
Result<WriteState> write_versioned(const Brick& brick, const Gfid& gfid, const Node& file,
                                   const struct stat& st, const VersionedWrite& wanted,
                                   std::span<const write_ranges::Range> ranges, const Payload& data,
                                   const RangeWriter& write);

/// The value of disperse_keys::last_targets that a request with this xdata leaves; 0 for none.
std::uint64_t targets_in(const Dict& xdata);

/// The state that the fragment's version, size and length describe.
Result<SyncPoint> read_current_point(const Node& file);
/// Sets the file's size and its data version; the version of its attributes stays.
Result<Void> set_data_version(const Node& file, std::uint64_t version, std::uint64_t size);

/// Records that an xattrop is about to advance the version by `step`.
void record_version_change(const Brick& brick, const Gfid& gfid, const Node& node,
                           std::string_view step, std::uint64_t targets);
/// Returns the bricks that were sent the last change, if that change produced the current version.
std::optional<std::uint64_t> last_targets(const Brick& brick, const Gfid& gfid, const Node& node);
/// Rolls back the last change, which must have produced `version`.
/// errors  nodata: it did not, the object has another version by now, the write is synced, or the
///         fragment has been truncated
Errno roll_back_change(const Brick& brick, const Gfid& gfid, const Node& node,
                       std::string_view version);
/// Removes the record, after which the change cannot be rolled back.
void remove_change_record(const Brick& brick, const Gfid& gfid);
/// Runs before the brick serves requests. Rolls back each write that a kill interrupted before it
/// had advanced the version, and sets the size for each one that had.
/// errors  a fragment can be neither rolled back nor marked for heal
Result<Void> recover_changes(const Brick& brick, const Log& log);

}  // namespace ashlar::posix
