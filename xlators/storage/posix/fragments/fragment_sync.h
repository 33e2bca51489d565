// The brick's part in keeping the synced data of dispersed files through a power loss: the SyncMark
// of each fragment, and its undo log. Clients make the decisions; protocol/disperse_keys.h has the
// requests. See docs/internals/erasure-coding.md.
#pragma once

#include <functional>
#include <span>

#include "core/dict.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/sync_mark.h"
#include "xlators/storage/posix/backend/backend.h"

/// Any thread; the caller holds the object's update lock.
namespace ashlar::posix {

/// The information about the last sync that comes with a write to a fragment.
struct UnsyncedWrite {
  std::optional<SyncPoint> base;  ///< Empty: the client names none, so no rollback is possible.
  std::uint64_t token = 0, now_s = 0;
};

/// Empty if the fragment has none. cost  1 syscall
Result<std::optional<SyncMark>> read_sync_mark(const Node& file);

/// Before a write: marks the fragment as unsynced, and saves the synced bytes that will be
/// replaced.
/// cost  1 syscall, 2 for the first write and every few seconds; see also UndoLogs::save
Result<Void> prepare_unsynced_write(const Brick& brick, const Gfid& gfid, const Node& file,
                                    const UnsyncedWrite& write,
                                    std::span<const write_ranges::Range> ranges);
/// After such a write has left the fragment with other bytes than its version says: keeps clients
/// from using the fragment until heal or a rollback has repaired it.
Result<Void> mark_fragment_failed(const Node& file);
/// Repeats the marking for a write that may have reached the disk although its mark has not.
Result<Void> mark_fragment_overwritten(const Node& file, const SyncPoint& base);
/// Whether the file is a fragment whose data a failed sync has put in doubt. cost  1 syscall
bool has_recent_unsynced_writes(const Node& file, std::uint64_t now_s);

/// Adds the fragment's state to the reply to an xattrop. cost  1 syscall
Result<Void> describe_fragment(const Brick& brick, const Gfid& gfid, const Node& file,
                               std::uint64_t now_s, Dict& reply);

/// True if the xdata of an xattrop has a request that waits for the disk.
bool has_sync_request(const Dict& xdata);
/// Makes the data and the xattrs of the fragment durable.
using SyncFile = std::function<Errno()>;
/// Executes that request. `file` is open for writing.
/// errors  inval: malformed · io: the fragment cannot reach that state · those of the file system
Result<Void> run_sync_request(const Brick& brick, const Gfid& gfid, const Node& file,
                              const Dict& xdata, const SyncFile& sync);

/// Removes the SyncMark and the undo log, after heal has rebuilt and synced the fragment.
Result<Void> forget_sync_mark(const Brick& brick, const Gfid& gfid, const Node& file);
/// Removes the undo log if a later sync has made it unnecessary. cost  none without a log
Result<Void> drop_obsolete_undo_log(const Brick& brick, const Gfid& gfid, const Node& file);

}  // namespace ashlar::posix
