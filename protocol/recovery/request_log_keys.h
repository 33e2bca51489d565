// How a client asks a brick what became of a request whose reply was lost
// (docs/internals/reconnect.md). GlusterFS's bricks keep no such log.
#pragma once

#include <cstdint>

#include "core/result.h"
#include "protocol/keys.h"

namespace ashlar::request_log {

inline constexpr std::int64_t slots = 128;

enum class Outcome : std::uint8_t {
  not_applied = 0,  ///< The request did not arrive, or the brick refused it.
  applied = 1,
  /// The request began and has no certain result. No other request has changed its names since.
  interrupted = 2,
  /// As `interrupted`, but the names no longer show whether the request took effect.
  contested = 3,
  /// Only in the brick's log, which reports it as `not_applied`: the request began, but cannot take
  /// effect unless another request contests it.
  ineffective = 4,
};

/// Whether a brick's result tells if the request took effect.
inline bool is_certain(Errno result) {
  return result != Errno::notconn && result != Errno::io && result != Errno::timedout &&
         result != Errno::canceled && result != Errno::badmsg;
}

}  // namespace ashlar::request_log
