// Reporting of failed write-backs to the clients whose data they affect.
#pragma once

#include <deque>
#include <functional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "core/call.h"
#include "core/gfid.h"
#include "core/sync.h"
#include "core/wire_errno.h"

namespace ashlar::posix {

/// Identifies a client across its connections.
using Writer = std::size_t;
Writer writer_of(const Call& call);
/// Stands for self-heal, which must not copy from a file whose write-back has failed unnoticed.
inline constexpr Writer any_healer = 1;

/// The clients that have changed a file's data since its last sync.
class UnsyncedWriters {
 public:
  void add(Writer writer);
  void add(const UnsyncedWriters& others);
  bool empty() const { return writers_.empty(); }
  const std::vector<Writer>& all() const { return writers_; }

 private:
  std::vector<Writer> writers_;
};

/// Delivers a failed write-back to every client whose data it may have lost. On the lane.
///
/// The kernel reports such a failure once per open file description. That is not enough here:
/// anonymous fds of all clients share one cached descriptor, and a client that reconnects gets a
/// new one.
class WritebackErrors {
 public:
  /// Sees the syncs of one file that fail during its life. A synchronous write needs that, because
  /// another request of its client can take the only report of the failure that lost its data.
  class Watch {
   public:
    Watch(WritebackErrors& errors, const Gfid& gfid);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

    Errno error() const { return error_; }

   private:
    friend class WritebackErrors;
    WritebackErrors& errors_;
    const Gfid gfid_;
    Errno error_ = Errno::ok;
  };

  /// Runs `sync`, which syncs the file and may suspend. If it fails, the error is kept for all
  /// `writers`, including those that are added meanwhile. If it succeeds, it has covered the
  /// writers that were there when it began, and they are removed.
  /// is_shared  other clients use the descriptor too; such syncs of one file run one at a time
  Errno run_sync(const Gfid& gfid, UnsyncedWriters& writers, bool is_shared,
                 const std::function<Errno()>& sync);
  /// Returns and clears the error that this client has not been given yet; ok if there is none.
  Errno take(const Gfid& gfid, Writer writer);
  /// Whether a failed write-back may have discarded data of the file, and the clients may not have
  /// blamed this brick yet. For a minute after a failure, that holds for all files.
  bool may_have_lost(const Gfid& gfid) const;
  /// The file is gone from this brick. It may have migrated, so its writers can still ask.
  void record_removal(const Gfid& gfid);
  /// Keeps an error that an fsync of a migrated source has returned, for take_after_migration().
  /// Replicate and disperse hide the error of a single brick, but cannot heal the target.
  void keep_for_migration(const Gfid& gfid, Writer writer, Errno error);
  /// As take(), and includes such an error.
  Errno take_after_migration(const Gfid& gfid, Writer writer);

 private:
  std::unordered_map<Gfid, std::unordered_map<Writer, Errno>, GfidHash> unreported_;
  std::deque<Gfid> removed_;  ///< The removed files in `unreported_`, oldest first.
  std::unordered_set<Gfid, GfidHash> shared_syncs_;
  Condition shared_sync_ended_;
  std::vector<Watch*> watches_;
  Nanos in_doubt_until_ = Nanos::min();
};

}  // namespace ashlar::posix
