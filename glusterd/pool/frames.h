// Sends and receives length-prefixed frames (docs/internals/cli-protocol.md) over a transport. The
// CLI and the nodes of a pool both use them.
#pragma once

#include <string>
#include <string_view>

#include "core/sync.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

/// Only one fiber may receive; any number may send.
class Frames {
 public:
  /// `transport` must outlive this object.
  explicit Frames(Transport& transport) : transport_(transport) {}

  /// Returns the next message. Suspends.
  /// errors  notconn: the peer closed the stream · fbig: the frame exceeds the protocol's limit, or
  ///         is still incomplete after `bytes_max` bytes · as Transport::receive
  Result<std::string> receive(std::size_t bytes_max = SIZE_MAX);
  /// Suspends while the peer does not read. errors  fbig: longer than allowed · as try_send
  Result<Void> send(std::string_view message);

 private:
  Transport& transport_;
  std::string received_;
  Mutex sending_;
};

/// Shuts the transport down after `duration`, so that operations waiting on it fail.
class Deadline {
 public:
  Deadline(Transport& transport, Nanos duration);
  ~Deadline() { nursery_.close(); }
  Deadline(const Deadline&) = delete;
  Deadline& operator=(const Deadline&) = delete;
  bool has_passed() const { return has_passed_; }

 private:
  bool has_passed_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
