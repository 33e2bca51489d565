// Follows the checkpoints of a brick, and settles the accounts whose changes they have covered. See
// docs/internals/sync-ledger.md.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/dict.h"
#include "core/fops.h"
#include "core/inode.h"
#include "core/lane.h"
#include "core/result.h"

namespace ashlar::client {

class ProtocolClient;

/// An inode stays in memory, and its ledger with it, until a checkpoint or a sync has covered its
/// changes, or until their loss has been reported.
class CheckpointWatch {
 public:
  explicit CheckpointWatch(ProtocolClient& client) : client_(client) {}

  /// Whether the brick announces its checkpoints, as far as the latest connection has shown.
  bool is_active() const { return is_active_; }
  /// Call this when a new connection can be used.
  void connected();
  /// Call this after each entry in the brick's account of the inode, and before record_time().
  void keep(const InodePtr& inode);
  /// Takes checkpoints::time out of the xdata of a reply.
  void record_time(Dict& reply_xdata);
  /// Call this after keep() if no reply tells when the brick has made the changes.
  void ask_for_time();
  void handle_notice(const Dict& notice);
  /// See ledger::Brick::take_checkpoint().
  Result<Void> take(Nanos deadline);
  /// No change of the inode that is not covered precedes this time.
  Nanos uncovered_since(Inode& inode) const;
  /// Continues what the previous graph has left. The accounts have been taken over already.
  void take_over(const CheckpointWatch& old);
  void release_all();

 private:
  /// The brick has made the first `changes` changes by its own time `brick_time`, and the client
  /// has recorded them by `recorded_at`.
  struct Progress {
    std::uint64_t changes = 0;
    std::int64_t brick_time = 0;
    Nanos began_at{0}, recorded_at{0};
  };
  /// With this many inodes, the client does not wait for the brick's next checkpoint.
  static constexpr std::size_t kept_max = 65'536;

  Result<Ipc::Reply> send(std::uint32_t request, Nanos deadline);
  bool has_uncovered_changes() const;
  void cover(std::uint64_t changes, Nanos recorded_at);

  ProtocolClient& client_;
  std::vector<InodePtr> kept_;
  std::size_t kept_after_cover_ = 0;
  std::deque<Progress> progress_;  ///< Of the present connection, in the order of all members.
  std::uint64_t changes_ = 0;      ///< Counts the calls of keep().
  Nanos covered_until_ = Nanos::min();
  std::optional<Error> failure_;  ///< Of a checkpoint, until take() has reported it.
  bool is_active_ = false, is_making_room_ = false;
};

}  // namespace ashlar::client
