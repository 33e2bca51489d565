#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "core/inode.h"
#include "rpc/codec/glfs4.h"
#include "xlators/protocol/client/local_reader.h"

namespace ashlar::client {

/// The POSIX locks that were granted through one fd: what must be taken again on a new connection.
class HeldLocks {
 public:
  struct Held {
    LkOwner owner;
    std::int32_t pid = 0;
    Flock range;  ///< Start and length as granted; `len` 0: to the end.
  };

  /// Notes a granted lock or unlock; ranges of one owner replace each other, as POSIX has it.
  void note(const LkOwner& owner, std::int32_t pid, const Flock& range);
  /// The owner closes a file: its locks are gone.
  void drop(const LkOwner& owner);
  bool empty() const { return held_.empty(); }
  const std::vector<Held>& all() const { return held_; }

 private:
  std::vector<Held> held_;
};

/// What the client keeps about an inode on this brick.
struct RemoteInode final : Slot {
  /// A POSIX lock was once requested: closing one of its files may end locks.
  bool was_locked = false;
  /// Acknowledged changes of the file's data or the directory's names, through any fd.
  std::uint64_t changes = 0;
  std::uint64_t synced_changes = 0;  ///< How many of them a sync has made durable.
  Nanos changed_at{0};
  /// The brick may have lost some of them: the next sync through any fd must fail.
  bool lost_unsynced = false;
};

/// What the client knows of a file that it opened on the brick. Lives in the fd's slot; whoever
/// suspends while using one holds a reference.
struct RemoteFd {
  Gfid gfid;
  bool is_dir = false;
  std::int32_t flags = 0;  ///< As opened, without those that create or truncate.
  /// The brick's number on the present connection; glfs4::no_fd when it is not open there.
  std::int64_t number = glfs4::no_fd;
  bool is_bad = false;  ///< Never usable again: EBADFD.
  bool is_closed = false;
  /// As in RemoteInode, so that each fd that was open at the time reports the loss.
  bool lost_unsynced = false;
  HeldLocks locks;
  /// Where reads go while it is good, see near_files.cc.
  std::shared_ptr<LocalReader> near;
  std::uint32_t reads = 0;  ///< Through the brick, since it was asked for such a reader.
  Nanos ask_after{0};
};

using RemoteFdPtr = std::shared_ptr<RemoteFd>;

/// Slot of an open fd; tells when the fd goes away.
struct RemoteFdSlot final : Slot {
  RemoteFdSlot(RemoteFdPtr fd_, std::function<void(RemoteFd&)> on_release_)
      : fd(std::move(fd_)), on_release(std::move(on_release_)) {}
  ~RemoteFdSlot() override { on_release(*fd); }
  RemoteFdPtr fd;
  std::function<void(RemoteFd&)> on_release;
};

}  // namespace ashlar::client
