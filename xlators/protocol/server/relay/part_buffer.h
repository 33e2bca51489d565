// The parts of payloads that a brick keeps for the other bricks of its replica set.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>

#include "core/iobuf.h"
#include "core/result.h"
#include "core/sync.h"
#include "xlators/protocol/server/relay/messages.h"

namespace ashlar::server {

/// Keeps each part until all its readers have taken it, but no longer than `lifetime`. When the
/// buffer is full, the oldest parts are dropped. The client then sends those payloads again.
class PartBuffer {
 public:
  static constexpr std::size_t bytes_max = 128 << 20, parts_max = 1024;
  static constexpr Nanos lifetime = std::chrono::seconds(5);

  explicit PartBuffer(Lane& lane) : lane_(lane) {}

  void add(const PartId& id, Payload data, std::size_t readers);
  /// Waits for the part, and counts one reader. Suspends.
  /// errors  noent: the part has not arrived within relay_wait_max · canceled
  Result<Payload> take(const PartId& id);
  /// Must be called before the destructor. Suspends.
  void stop() { expiry_.close(); }

  std::size_t bytes() const { return bytes_; }

 private:
  struct Part {
    PartId id;
    Payload data;
    std::size_t readers;
    Nanos expires;
  };

  void drop(std::list<Part>::iterator part);
  void expire_until_empty();

  Lane& lane_;
  std::list<Part> parts_;  ///< Oldest first.
  std::size_t bytes_ = 0;
  bool is_expiring_ = false;
  Condition added_;
  Nursery expiry_;
};

}  // namespace ashlar::server
