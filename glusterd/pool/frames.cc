// Frame I/O and connection deadlines.
#include "glusterd/pool/frames.h"

#include <array>
#include <mutex>

#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

Result<std::string> Frames::receive(std::size_t bytes_max) {
  for (;;) {
    TRY(std::optional<std::string> message, cli_protocol::take_frame(received_));
    if (message) return *std::move(message);
    if (received_.size() > bytes_max) return fail(Errno::fbig, "glusterd", "the frame is too long");
    std::array<char, 4096> chunk;
    const iovec piece{.iov_base = chunk.data(), .iov_len = chunk.size()};
    TRY(const std::size_t count, transport_.receive({&piece, 1}));
    if (count == 0) return fail(Errno::notconn, "glusterd", "the connection has ended");
    received_.append(chunk.data(), count);
  }
}

Result<Void> Frames::send(std::string_view message) {
  TRY(const std::string frame, cli_protocol::encode_frame(message));
  const std::lock_guard lock(sending_);
  for (std::string_view rest = frame; !rest.empty();) {
    const iovec piece{.iov_base = const_cast<char*>(rest.data()), .iov_len = rest.size()};
    TRY(const std::size_t count, transport_.try_send({&piece, 1}));
    rest.remove_prefix(count);
    if (count == 0 && transport_.wait_sendable() == Wake::canceled) return fail(Errno::canceled);
  }
  return Void{};
}

Deadline::Deadline(Transport& transport, Nanos duration) {
  nursery_.spawn([this, &transport, duration] {
    if (this_fiber::sleep_for(duration) == Wake::canceled) return;
    has_passed_ = true;
    transport.shut_down();
  });
}

}  // namespace ashlar::glusterd
