// Moves the copying of large payloads off the lane (docs/internals/many-cores.md).
#pragma once

#include <cstddef>

#include "core/lane.h"

namespace ashlar {

/// Handing work to another thread costs about as much as copying this many bytes.
inline constexpr std::size_t transfer_bytes_min = std::size_t{64} * 1024;

/// What offload_transfer passes to Lane::run_offloaded. It is none of the priorities of disk work.
inline constexpr auto transfer_priority = static_cast<Priority>(priority_count);

/// Runs `fn`, which copies a large payload and waits for no disk, and returns its value. It runs in
/// the pool, ahead of all other work. If no thread is free it runs on the calling fiber, so that a
/// hung disk cannot stop the connections. Same rules as offload. Suspends; not interruptible.
template <class F>
auto offload_transfer(F&& fn) {
  return offload(std::forward<F>(fn), transfer_priority);
}

}  // namespace ashlar
