// How a client asks a brick for a checkpoint, and learns which of its changes one has covered. See
// docs/internals/sync-ledger.md.
#pragma once

#include <cstdint>
#include <functional>

#include "core/lane.h"
#include "core/result.h"

namespace ashlar::checkpoints {

/// The reply has `time`, like that to a change, and the brick announces its next checkpoint.
/// errors  nosys: the brick takes no checkpoints
inline constexpr std::uint32_t time_ipc = 0x41524530;
/// The reply follows a checkpoint that has begun after the request arrived.
/// errors  nosys: the brick takes no checkpoints · those of syncfs(2)
inline constexpr std::uint32_t take_ipc = 0x41524531;
/// The callback that announces a checkpoint. Its dictionary has `time`, and may have `has_failed`.
inline constexpr std::uint32_t notice_procedure = 102;

/// features/index, for protocol/server; found by dynamic_cast.
class Source {
 public:
  /// Gets the time on the brick's lane at which a checkpoint began, and whether it has succeeded.
  using Listener = std::function<void(Nanos began, bool is_synced)>;

  virtual ~Source() = default;
  /// Replaces the listener, which must not suspend. Returns false if there are no checkpoints.
  virtual bool listen_to_checkpoints(Listener listener) = 0;
  /// Returns the outcome of a checkpoint that begins after this call. Concurrent calls share one.
  /// Suspends.
  virtual Result<Void> take_checkpoint() = 0;
};

}  // namespace ashlar::checkpoints
