// Waits on a lane for a message on a mount's control socket.
#pragma once

#include "core/runtime/real_lane.h"
#include "protocol/mount/message.h"

namespace ashlar {

/// Suspends.
/// errors  timedout · canceled · those of mount_control::receive_message
inline Result<mount_control::Message> await_message(int socket, Nanos deadline = never) {
  FdWatch watch(RealLane::current(), socket, FdWatch::Trigger::level);
  for (;;) {
    const Wake wake = watch.wait_readable(deadline);
    if (wake == Wake::canceled) return fail(Errno::canceled);
    Result<mount_control::Message> message = mount_control::receive_message(socket, 0);
    if (message || message.error() != Errno::again) return message;
    if (wake == Wake::timed_out)
      return fail(Errno::timedout, "glusterfs", "the other process does not answer");
  }
}

}  // namespace ashlar
