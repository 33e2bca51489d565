// Tracks changes that the brick has acknowledged but not synced, so that fsync fails if the brick
// has lost them (docs/internals/reconnect.md).
#pragma once

#include <cstdint>
#include <string>

#include "core/fops.h"
#include "rpc/client.h"

namespace ashlar::client {

class ProtocolClient;

/// Keeps the accounts of one protocol/client in the ledgers of the inodes.
class UnsyncedChanges {
 public:
  explicit UnsyncedChanges(ProtocolClient& client) : client_(client) {}

  void record_change(const InodePtr& inode, bool has_attributes = false);
  /// Records a successful sync that covers the first `changes` changes of the inode.
  /// Sets recovery_keys::earlier_loss in `reply_xdata` if a later sync has to report a loss.
  /// errors  io: the brick had lost earlier changes in a crash
  Result<Void> record_sync(const Call& call, Fd& fd, std::uint64_t changes, bool is_data_only,
                           Dict& reply_xdata);
  /// These bracket an FSYNC, so that a write-back error is not lost with its reply.
  void add_sync_receipt(const Call& call, Fsync& op);
  void record_sync_error(const Fsync& op, Error& error);
  /// Sets lost_writes::unsynced_age_key, for a request on the current connection.
  void add_age(const Call& call, const Gfid& file, Dict& xdata);
  /// Like an FSYNC, the answer to lost_writes::query_ipc reports on the earlier changes.
  void record_query(const Ipc& op, const Result<Ipc::Reply>& outcome);
  /// After a handshake: finds out whether the brick still has all acknowledged changes. Suspends.
  Result<Void> check_cache_epoch(const ConnectionPtr& connection, Nanos deadline);
  /// Does the same for the changes that `old` has recorded in the previous graph.
  void take_over(const UnsyncedChanges& old);
  void stop() { root_ = {}; }

 private:
  /// What a handshake has shown about the brick's cache. The strings are empty where unknown.
  struct Cache {
    std::string boot_id, epoch;
    Nanos checked_at = Nanos::min();
  };

  std::unexpected<Error> crash_error() const;
  void check_for_crash(const Cache& before, Nanos lost_at);

  ProtocolClient& client_;
  Cache cache_;  ///< At the last complete handshake.
  Nanos took_over_at_ = Nanos::min();
  InodePtr root_;  ///< Keeps Ledger::crashes in memory after a crash.
};

}  // namespace ashlar::client
