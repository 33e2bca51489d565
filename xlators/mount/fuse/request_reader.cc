// The two loops that read /dev/fuse. Only one of them runs at a time.
#include "xlators/mount/fuse/request_reader.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>

#include "core/runtime/network_transfers.h"
#include "core/runtime/transfer.h"

namespace ashlar::fuse {
namespace {

/// A stream begins with this many large requests in a row. For fewer, changing threads costs more
/// than it saves.
constexpr unsigned stream_requests_min = 4;
/// A stream ends with a small request, or with a pause of this length.
constexpr int stream_pause_ms = 20;

}  // namespace

void RequestReader::run() {
  is_stream_ending_ = false;
  while (read_on_lane() && read_in_pool() && !this_fiber::stopping()) continue;
}

void RequestReader::read_queued() {
  while (Result<IoBuf> request = receive()) serve_(*std::move(request));
}

// libfuse's own function would offer the kernel more room than the buffer has.
Result<IoBuf> RequestReader::receive() {
  while (!fuse_session_exited(session_)) {
    const ssize_t got =
        ::read(fuse_session_fd(session_), buffers_.space(), buffers_.request_bytes_max());
    if (got > 0) return buffers_.take(static_cast<std::size_t>(got));
    if (got < 0 && errno == EAGAIN) return fail(Errno::again);
    // ENOENT means that the request was interrupted while it was being read.
    if (got == 0 || (errno != EINTR && errno != ENOENT)) break;
  }
  return fail(Errno::notconn);
}

/// Returns true when a stream begins, and false at the end of the session.
///
/// A single program waits for each reply before it sends the next request, so an immediate second
/// read usually finds nothing. It is tried after every eighth request, and repeated while it
/// succeeds.
bool RequestReader::read_on_lane() {
  constexpr unsigned extra_read_interval = 8;
  FdWatch watch(lane_, fuse_session_fd(session_), FdWatch::Trigger::level);
  bool are_queued = true;
  unsigned read = 0;
  for (unsigned large = 0; large < stream_requests_min;) {
    if (!are_queued && watch.wait_readable() == Wake::canceled) return false;
    Result<IoBuf> request = receive();
    if (!request && request.error() != Errno::again) return false;
    are_queued = request && (are_queued || ++read % extra_read_interval == 0);
    if (!request) continue;
    large =
        request->size() >= transfer_bytes_min && network_transfers::are_recent() ? large + 1 : 0;
    serve_(*std::move(request));
  }
  return true;
}

/// Returns true when the stream ends, and false at the end of the session. The thread waits for the
/// kernel itself, so that a request wakes it directly and not by way of the lane.
bool RequestReader::read_in_pool() {
  std::size_t posted = 0, served = 0;
  Condition progress;
  const bool goes_on = offload_transfer([&] {
    if (this_fiber::exists()) return true;  // no thread was free, and the lane must not wait
    pollfd device{.fd = fuse_session_fd(session_), .events = POLLIN, .revents = 0};
    while (!is_stream_ending_ && ::poll(&device, 1, stream_pause_ms) > 0) {
      Result<IoBuf> request = receive();
      if (!request) return request.error() == Errno::again;
      const bool is_large = request->size() >= transfer_bytes_min;
      ++posted;
      lane_.post([&, request = *std::move(request)]() mutable {
        serve_(std::move(request));
        ++served;
        progress.notify_one();
      });
      if (!is_large) break;
    }
    return true;
  });
  const Shield shield;  // the posted tasks refer to this frame
  progress.wait_until([&] { return served == posted; });
  return goes_on;
}

}  // namespace ashlar::fuse
