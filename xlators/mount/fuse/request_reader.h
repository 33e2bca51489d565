// Reads the kernel's requests from /dev/fuse (docs/internals/many-cores.md).
#pragma once

#include <atomic>
#include <functional>

#include "core/runtime/real_lane.h"
#include "core/sync.h"
#include "xlators/mount/fuse/fuse_api.h"
#include "xlators/mount/fuse/receive_buffers.h"

namespace ashlar::fuse {

/// Reads on the lane, except during a stream of large writes: a thread of the pool then reads them,
/// because reading a write copies its data.
class RequestReader {
 public:
  /// `serve` is called on the lane for each request, in the order of their arrival. It must not
  /// suspend.
  RequestReader(RealLane& lane, fuse_session* session, std::size_t request_bytes_max,
                std::function<void(IoBuf)> serve)
      : lane_(lane), session_(session), buffers_(request_bytes_max), serve_(std::move(serve)) {}

  /// Returns when the session has ended or the fiber is asked to stop. Suspends.
  void run();
  /// Ends a stream, which does not notice that the fiber is asked to stop.
  void end_stream() { is_stream_ending_ = true; }
  /// Serves the requests that the kernel has queued, while run() is not running.
  void read_queued();

 private:
  /// errors  again: the kernel has no request · others: the session has ended
  Result<IoBuf> receive();
  bool read_on_lane();
  bool read_in_pool();

  RealLane& lane_;
  fuse_session* const session_;
  ReceiveBuffers buffers_;
  const std::function<void(IoBuf)> serve_;
  std::atomic<bool> is_stream_ending_ = false;
};

}  // namespace ashlar::fuse
