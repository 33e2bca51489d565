// The counters that a brick keeps at all times, for metrics and the dashboard.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ashlar {

/// Locks are apart because their latency includes the wait for other clients.
enum class RequestKind : std::uint8_t { read, write, sync, metadata, lock };
inline constexpr std::array<std::string_view, 5> request_kind_names = {"read", "write", "sync",
                                                                       "metadata", "lock"};

/// The upper bounds of the latency buckets. A last bucket has no bound.
inline constexpr std::array<std::uint64_t, 14> latency_bounds_us = {
    50,     100,    250,    500,     1'000,   2'500,     5'000,
    10'000, 25'000, 50'000, 100'000, 250'000, 1'000'000, 10'000'000};

struct RequestCounts {
  std::uint64_t count = 0, total_ns = 0, bytes = 0;
  std::array<std::uint64_t, latency_bounds_us.size() + 1> buckets{};  ///< Not cumulative.
};

/// The counters restart when the client has been idle for a minute.
struct ClientCounts {
  std::uint64_t requests = 0, read_bytes = 0, written_bytes = 0;
};

/// Counts since the brick started.
struct Traffic {
  std::uint64_t time_ns = 0;  ///< The brick's monotonic clock when it made this copy.
  std::array<RequestCounts, request_kind_names.size()> requests{};
  std::map<std::string, std::uint64_t> errors;  ///< By name, such as "EIO".
  std::uint64_t clients = 0;                    ///< Connected client processes.
  std::map<std::string, ClientCounts> active;   ///< Those of the last minute, by "HOST:PID".

  const RequestCounts& of(RequestKind kind) const {
    return requests[static_cast<std::size_t>(kind)];
  }
};

/// An xlator that keeps these counters; found by dynamic_cast.
class TrafficSource {
 public:
  virtual ~TrafficSource();
  virtual Traffic traffic() const = 0;
};

}  // namespace ashlar
