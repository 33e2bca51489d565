// The part of a transport that another thread may use (docs/internals/many-cores.md).
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <span>

#include "core/result.h"
#include "core/runtime/transfer.h"

namespace ashlar {

/// Copies large payloads to and from a transport in the thread pool. Each direction has at most one
/// transfer at a time. Meanwhile the lane may use the other direction and may shut the transport
/// down, but must not destroy it.
class TransferIo {
 public:
  virtual ~TransferIo() = default;
  TransferIo(const TransferIo&) = delete;
  TransferIo& operator=(const TransferIo&) = delete;

  /// About how many bytes have arrived and not been received yet. From the lane only.
  virtual std::size_t receivable_bytes() const = 0;
  /// Runs `work` as a transfer. Suspends; not interruptible.
  virtual void transfer(Task work) { offload_transfer(work); }

  // The work of a transfer calls these functions. They never wait.

  /// Sends as much of the pieces as fits; 0 if nothing fits.
  virtual Result<std::size_t> send_now(std::span<const iovec> pieces) = 0;
  /// Receives what has arrived. Returns 0 if nothing has, and also at the end of the stream, which
  /// the next Transport::receive reports.
  virtual Result<std::size_t> receive_now(std::span<const iovec> into) = 0;

 protected:
  TransferIo() = default;
};

}  // namespace ashlar
