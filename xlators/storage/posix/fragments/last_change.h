#pragma once

#include <functional>
#include <optional>

#include "core/dict.h"
#include "core/log.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"

/// Changes by cluster/disperse, which are on enough bricks or on none: each brick remembers the last
/// one of an object, see ChangeRecords, until the client says that it is settled. See protocol/disperse_keys.h.
/// Any thread; the caller holds the object's update lock.
namespace ashlar::posix {

/// A write as the client wants it.
struct CountedWrite {
  std::uint64_t step = 0, size = 0, targets = 0;
  UnsyncedWrite unsynced;
  /// Empty for other writes. On a lane only.
  static std::optional<CountedWrite> of(const Dict& xdata);
};

/// Remembers what is there, lets `write` write `bytes` at `offset`, counts the version up and sets the
/// size; or changes nothing. `file`: open for reading and writing, `st`: what it was.
/// cost  4 syscalls more than the write's (version and size, read and written), 1 more where it replaces data, and
///       those of ChangeRecords::write and prepare_unsynced_write
/// errors  those of the write; nospc where it was cut short
Result<Void> write_counted(const Brick& brick, const Gfid& gfid, const Node& file,
                           const struct stat& st, const CountedWrite& wanted, std::uint64_t offset,
                           std::uint64_t bytes, const std::function<ssize_t()>& write);

/// Sets the file's size and its data version; the version of its attributes stays.
Result<Void> set_data_version(const Node& file, std::uint64_t version, std::uint64_t size);

/// An xattrop is about to count the version up.
void note_count(const Brick& brick, const Gfid& gfid, const Node& node, std::string_view step,
                std::uint64_t targets);
/// Who was asked for the last change, if that has led to the version of today.
std::optional<std::uint64_t> last_targets(const Brick& brick, const Gfid& gfid, const Node& node);
/// nodata: another change has led to `version`, the object has another one, or the write is synced.
Errno take_back(const Brick& brick, const Gfid& gfid, const Node& node, std::string_view version);
/// It is never taken back.
void settle_change(const Brick& brick, const Gfid& gfid);
/// Before the brick serves: writes in the middle of which it was killed never were.
void mend_changes(const Brick& brick, const Log& log);

}  // namespace ashlar::posix
