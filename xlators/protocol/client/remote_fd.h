// The state that protocol/client keeps for each inode and each open file.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "core/inode.h"
#include "core/sync.h"
#include "protocol/cluster/held_locks.h"
#include "protocol/cluster/lock_guard.h"
#include "rpc/codec/glfs4.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/protocol/client/last_sync.h"
#include "xlators/protocol/client/local_reader.h"

namespace ashlar::client {

/// What the client keeps about an inode on this brick.
struct RemoteInode final : Slot {
  /// A POSIX lock was once requested: closing one of its files may end locks.
  bool was_locked = false;
  std::uint64_t sync_receipt = 0;       ///< See lost_writes::receipt_key; 0 if none is in use.
  std::shared_ptr<LastSync> last_sync;  ///< Null unless it may spare another sync.
  /// The number of the latest change while CheckpointWatch keeps the inode, and otherwise 0.
  std::uint64_t last_change = 0;
  Nanos kept_since{0};
};

/// A file that the client has opened on the brick. It lives in the fd's slot, so a fiber that
/// suspends while using it must hold a reference.
struct RemoteFd {
  Gfid gfid;
  std::uint64_t serial = 0;  ///< Its key in FdRegistry.
  bool is_dir = false;
  std::int32_t flags = 0;  ///< As opened, without those that create or truncate.
  std::int32_t pid = 0;    ///< Of the caller that opened it.
  /// The brick's number on the present connection; glfs4::no_fd when it is not open there.
  std::int64_t number = glfs4::no_fd;
  bool is_bad = false;             ///< Never usable again: EBADFD.
  Errno reopen_error = Errno::ok;  ///< Of the last attempt. The same error is not logged again.
  bool is_closed = false;
  Mutex reopening;  ///< Held until the locks are reclaimed, so that no request overtakes them.
  ledger::LossCount losses_seen = 0;
  /// Both apply since the fd's last sync. A brick reports a failed write-back to each open fd, but
  /// does not recognize one that was reopened.
  bool has_other_sync_failed = false, is_reopened = false;
  HeldLocks locks;              ///< Add to them only through FdRegistry::add_locker().
  LockGuard::Holders lost_by;   ///< Set once a brick without redundancy has lost them.
  bool has_kept_locks = false;  ///< They were requested with lock_keys::keep.
  bool stays_open = false;      ///< On the brick, until the connection ends; see LockProbe.
  bool has_offer = false;       ///< The last lock came with lock_delegation::offer.
  /// Serves short-circuit reads until it expires; see local_reads.cc.
  std::shared_ptr<LocalReader> local_reader;
  std::uint32_t reads = 0;  ///< Reads through the brick since the last request for a reader.
  Nanos ask_after{0};
};

using RemoteFdPtr = std::shared_ptr<RemoteFd>;

/// The slot of an open fd. Its destructor releases the file on the brick.
struct RemoteFdSlot final : Slot {
  RemoteFdSlot(RemoteFdPtr fd_, std::function<void(RemoteFd&)> on_release_)
      : fd(std::move(fd_)), on_release(std::move(on_release_)) {}
  ~RemoteFdSlot() override { on_release(*fd); }
  RemoteFdPtr fd;
  std::function<void(RemoteFd&)> on_release;
};

}  // namespace ashlar::client
