// Sends and receives with a limit on each wait.
#include "xlators/protocol/s3/http/connection.h"

#include <vector>

#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {

std::unexpected<Error> Connection::broken() {
  close();
  return refuse(codes::request_timeout, "The connection is broken, or has made no progress.");
}

Result<std::size_t> Connection::read(std::span<char> into) {
  if (is_closed_) return broken();
  const iovec piece{.iov_base = into.data(), .iov_len = into.size()};
  begin_wait();
  const Result<std::size_t> bytes = transport_->receive({&piece, 1});
  wait_ends_ = never;
  if (!bytes || is_closed_) return broken();
  status_.bytes_received += *bytes;
  // A fast client would otherwise keep the lane from all others.
  if (*bytes == into.size()) this_fiber::yield();
  return *bytes;
}

Result<Void> Connection::send(std::string_view text, const Payload& data) {
  std::vector<iovec> pieces;
  if (!text.empty()) pieces.push_back({const_cast<char*>(text.data()), text.size()});
  data.append_iovecs(pieces);
  TRY_VOID(send_pieces(pieces));
  return Void{};
}

Result<std::size_t> Connection::send_or_release(const Payload& data,
                                                std::function<void()> release) {
  std::vector<iovec> pieces;
  data.append_iovecs(pieces);
  release_ = std::move(release);
  release_at_ = lane_.now() + std::chrono::seconds(1);
  Result<std::size_t> sent = send_pieces(pieces);
  release_at_ = never;
  is_released_ = false;
  return sent;
}

Result<std::size_t> Connection::send_pieces(std::span<iovec> rest) {
  std::size_t total = 0;
  while (!rest.empty() && !is_released_) {
    if (is_closed_) return broken();
    Result<std::size_t> sent = transport_->try_send(rest);
    if (!sent) return broken();
    status_.bytes_sent += *sent;
    total += *sent;
    if (*sent == 0) {
      begin_wait();
      const Wake wake = transport_->wait_sendable();
      wait_ends_ = never;
      if (wake == Wake::canceled) return broken();
    }
    while (!rest.empty() && *sent >= rest.front().iov_len) {
      *sent -= rest.front().iov_len;
      rest = rest.subspan(1);
    }
    if (rest.empty()) break;
    rest.front().iov_base = static_cast<char*>(rest.front().iov_base) + *sent;
    rest.front().iov_len -= *sent;
  }
  return total;
}

void Connection::discard_input() {
  deadline_ = lane_.now() + std::chrono::seconds(2);
  std::string buffer(16 << 10, '\0');
  while (lane_.now() < deadline_ && read(buffer).value_or(0) > 0) {
  }
}

void Connection::close_if_overdue() {
  if (wait_ends_ == never) return;
  if (lane_.now() >= release_at_ && !std::exchange(is_released_, true)) release_();
  if (lane_.now() >= std::min(wait_ends_, deadline_)) close();
}

void Connection::close() {
  if (!std::exchange(is_closed_, true)) transport_->shut_down();
}

}  // namespace ashlar::s3
