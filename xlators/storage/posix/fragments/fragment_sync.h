// The brick's part in keeping the synced data of dispersed files through a power loss: the SyncMark
// of each fragment, and its undo log. Clients make the decisions; protocol/keys/disperse.inc has
// the requests. See docs/internals/erasure-coding.md.
#pragma once

#include <functional>
#include <span>

#include "core/dict.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/disperse/write_state.h"
#include "protocol/sync_mark.h"
#include "xlators/storage/posix/backend/backend.h"

/// Any thread; the caller holds the object's update lock.
namespace ashlar::posix {

/// The information about the last sync that comes with a write to a fragment.
struct UnsyncedWrite {
  std::optional<SyncPoint> base;  ///< Empty: the client names none, so no rollback is possible.
  std::optional<std::uint64_t> left_behind;
  bool only_if_fresh = false;  ///< See disperse_keys::only_if_fresh.
  /// The term of the tail checksum for the fragment's version and size before the write.
  std::uint32_t state_before = 0;
  /// What the write adds to the checksum, with the term for the new version and size. Empty if that
  /// is not known.
  std::optional<std::uint32_t> checksum_change = {};
  static UnsyncedWrite of(const Dict& xdata);
};

/// The value of disperse_keys::left_behind in a request.
std::optional<std::uint64_t> left_behind_in(const Dict& xdata);

/// Empty if the fragment has none. cost  1 syscall
Result<std::optional<SyncMark>> read_sync_mark(const Node& file);

/// If the writes since the base count as lost, compares the fragment on the disk with the mark's
/// checksum, and records a match in `mark` and on the fragment. Any error leaves them lost.
/// cost  0 for other fragments, and otherwise a sync and a read of these writes
void recognize_whole_fragment(const Brick& brick, const Gfid& gfid, const Node& file,
                              SyncMark& mark);

/// Before a write: marks the fragment as unsynced, and saves the synced bytes that will be
/// replaced. Returns the state of all writes since the base.
/// cost  2 syscalls, or 1 after an overwrite; 1 commit of the journal if the unsynced writes began
///       in an earlier epoch; see also UndoLogs::save
/// errors  nospc: the brick cannot write its recovery record · again: see `only_if_fresh` · those
///         of the file system
Result<WriteState> prepare_unsynced_write(const Brick& brick, const Gfid& gfid, const Node& file,
                                          const UnsyncedWrite& write,
                                          std::span<const write_ranges::Range> ranges);
/// Before the rollback of such a write, which changes the data too. cost and errors  as above
Result<Void> renew_stamp(const Brick& brick, const Gfid& gfid, const Node& file);
/// Before a file is emptied: if it is a fragment, removes the base from its mark. Otherwise the
/// fragment could grow again without a write, and pass its zeros for the bytes of that base.
/// cost  1 syscall, and 1 more for such a fragment
Result<Void> forget_base(const Node& file);
/// Records that these bricks have missed the last write, unless a sync has followed it.
Result<Void> add_left_behind(const Node& file, std::uint64_t bricks);
/// Before the data version rises without a write: if the fragment is on the disk, records its
/// state as synced. A brick that loses the new version can then be seen to have the same data.
Result<Void> mark_checkpointed_state(const Brick& brick, const Gfid& gfid, const Node& file);
/// Before the data version rises by `step` without a write: makes the checksum of the unsynced
/// writes fit the new version.
Result<Void> carry_checksum_over(const Node& file, std::uint64_t step);
/// After a write has left the fragment with other bytes than its version says: keeps clients
/// from using the fragment until heal or a rollback has repaired it.
Result<Void> mark_fragment_failed(const Node& file);
/// Marks the fragment as failed, because a write may have reached the disk without its mark.
Result<Void> mark_fragment_overwritten(const Node& file, const SyncPoint& base);
/// Whether the file is a fragment whose data a failed sync has put in doubt. cost  1 syscall
bool has_unsynced_fragment_writes(const Brick& brick, const Node& file);

/// True if the xdata of an xattrop has a request that waits for the disk.
bool has_sync_request(const Dict& xdata);
/// Makes the data and the xattrs of the fragment durable.
using SyncFile = std::function<Errno()>;
/// Executes that request. `file` is open for writing.
/// errors  inval: malformed · io: the fragment cannot reach that state · those of the file system
Result<Void> run_sync_request(const Brick& brick, const Gfid& gfid, const Node& file,
                              const Dict& xdata, const Log& log, const SyncFile& sync);

/// Removes the SyncMark and the undo log, after heal has rebuilt and synced the fragment.
Result<Void> forget_sync_mark(const Brick& brick, const Gfid& gfid, const Node& file);
/// Removes the undo log if a later sync has made it unnecessary. cost  none without a log
Result<Void> drop_obsolete_undo_log(const Brick& brick, const Gfid& gfid, const Node& file);

}  // namespace ashlar::posix
