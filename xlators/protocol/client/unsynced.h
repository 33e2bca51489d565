// Tracks changes that the brick has acknowledged but not synced, so that fsync fails if the brick
// has lost them (docs/internals/reconnect.md).
#pragma once

#include <cstdint>
#include <string>

#include "core/fops.h"
#include "rpc/client.h"

namespace ashlar::client {

class ProtocolClient;

/// The unsynced changes of one protocol/client.
class UnsyncedChanges {
 public:
  /// The part that lives in the slot of an inode.
  class OfInode {
    friend class UnsyncedChanges;
    /// Acknowledged changes of the file's data or the directory's names, through any fd.
    std::uint64_t changes_ = 0;
    std::uint64_t synced_changes_ = 0;  ///< How many of them a sync has made durable.
    Nanos changed_at_{0};
    /// The time of the oldest change whose write-back the brick has not yet reported on.
    Nanos unsynced_since_ = never;
    /// The brick may have lost some of them: the next sync through any fd must fail.
    bool lost_unsynced_ = false;
    /// The same for the next sync by self-heal, which is no report to the application.
    bool lost_unsynced_for_heal_ = false;
    bool has_ever_lost_ = false;      ///< Unlike those two, no sync resets it.
    std::uint64_t sync_receipt_ = 0;  ///< See lost_writes::receipt_key; 0 if none is in use.
  };

  explicit UnsyncedChanges(ProtocolClient& client) : client_(client) {}

  void record_change(const InodePtr& inode);
  /// The number of changes that a sync would cover if it were sent now.
  std::uint64_t change_count(Inode& inode) { return of(inode).changes_; }
  /// Records a successful sync that covers the first `changes` changes of the inode.
  /// Sets recovery_keys::earlier_loss in `reply_xdata` if a later sync has to report a loss.
  /// errors  io: the brick had lost earlier changes in a crash
  Result<Void> record_sync(const Call& call, Fd& fd, std::uint64_t changes, Dict& reply_xdata);
  /// These bracket an FSYNC, so that a write-back error is not lost with its reply.
  void add_sync_receipt(const Call& call, Fsync& op);
  void record_sync_error(const Fsync& op, Error& error);
  /// Sets lost_writes::unsynced_age_key, for a request on the current connection.
  void add_age(const Call& call, const Gfid& file, Dict& xdata);
  /// Like an FSYNC, the answer to lost_writes::query_ipc reports on the earlier changes.
  void record_query(const Ipc& op, const Result<Ipc::Reply>& outcome);
  /// Answers lost_writes::known_crash_ipc.
  Result<Ipc::Reply> report_known_crash(const Ipc& op);
  /// Answers lost_writes::synced_elsewhere_ipc.
  Ipc::Reply record_sync_elsewhere(const Ipc& op);
  /// After a handshake: finds out whether the brick still has all acknowledged changes. Suspends.
  Result<Void> check_cache_epoch(const ConnectionPtr& connection, Nanos deadline);
  /// Answers unsynced::query_ipc.
  Ipc::Reply report_fate(const Ipc& op);

 private:
  OfInode& of(Inode& inode);
  OfInode* find(Inode& inode) const;
  std::unexpected<Error> crash_error() const;
  void record_lost_cache();

  ProtocolClient& client_;
  /// The brick's boot id and cache epoch at the last complete handshake; empty where unknown.
  std::string checked_boot_id_, cache_epoch_;
};

}  // namespace ashlar::client
