// How a client asks a brick what became of a request whose reply was lost
// (docs/internals/reconnect.md). GlusterFS's bricks keep no such log.
#pragma once

#include <cstdint>

#include "core/keys.h"
#include "core/result.h"

namespace ashlar::request_log {

/// In a SETVOLUME request, with the value 1: the client wants its requests to be logged. In the
/// reply: a number that stays the same for as long as the brick keeps this client's entries.
inline constexpr KeyName token{"ashlar.request-log"};

/// In an append or a change of names: the brick logs the outcome under this number. The entry
/// replaces the client's previous one whose number has the same remainder modulo `slots`.
inline constexpr KeyName number{"ashlar.request-number"};
inline constexpr std::int64_t slots = 128;

/// A virtual xattr of the root. The GETXATTR carries `number`, and the value is an Outcome.
inline constexpr KeyName outcome{"ashlar.request-outcome"};
/// In that reply, for an append that was applied: where it began, and how many bytes it wrote.
inline constexpr KeyName offset{"ashlar.request-offset"};
inline constexpr KeyName written{"ashlar.request-written"};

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
