// Frames of docs/internals/cli-protocol.md over a transport.
#pragma once

#include <string>
#include <string_view>

#include "core/sync.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

/// One fiber receives, any fibers send.
class Frames {
 public:
  /// `transport` outlives it.
  explicit Frames(Transport& transport) : transport_(transport) {}

  /// The next message. Suspends.
  /// errors  notconn: the peer has ended the stream · fbig: longer than allowed, or more than
  ///         `bytes_max` came without being a whole one · as Transport::receive
  Result<std::string> receive(std::size_t bytes_max = SIZE_MAX);
  /// Suspends while the peer does not read. errors  fbig: longer than allowed · as try_send
  Result<Void> send(std::string_view message);

 private:
  Transport& transport_;
  std::string received_;
  Mutex sending_;
};

/// Ends the transport when the time is up; what waits for it gets an error then.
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
