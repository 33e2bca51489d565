// Tells clients which of their changes are on the disk, and makes an idle brick take a checkpoint.
// See docs/internals/sync-ledger.md.
#pragma once

#include <chrono>
#include <memory>
#include <string_view>

#include "core/xlator.h"
#include "protocol/recovery/checkpoints.h"
#include "rpc/server.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

class CheckpointNotices {
 public:
  CheckpointNotices(Xlator& server, Nursery& nursery, const std::unique_ptr<RpcServer>& rpc)
      : server_(server), nursery_(nursery), rpc_(rpc) {}

  void start();
  void stop();
  /// Applies the volume option debug.checkpoints.
  void restrict_to(std::string_view kinds) {
    takes_idle_ = kinds == "all";
    takes_requested_ = kinds != "periodic";
  }

  /// Adds the brick's time to a reply, if the client understands that.
  void add_time(Session& session, Dict& reply) const;
  /// Causes a checkpoint once no further change has come for a second.
  void record_change();
  /// Answers checkpoints::time_ipc and checkpoints::take_ipc. The latter suspends.
  Result<Ipc::Reply> answer(Session& session, const Ipc& op);

 private:
  void announce(Nanos began, bool is_synced);
  void await_idleness();

  Xlator& server_;
  Nursery& nursery_;
  const std::unique_ptr<RpcServer>& rpc_;
  checkpoints::Source* source_ = nullptr;  ///< Null if the brick takes no checkpoints.
  bool takes_idle_ = true, takes_requested_ = true;
  Nanos changed_at_{0};
  Nanos last_began_ = Nanos::min();
  Nanos rests_until_{0};  ///< No checkpoint for idleness begins before this time.
  bool awaits_idleness_ = false;
};

}  // namespace ashlar::server
