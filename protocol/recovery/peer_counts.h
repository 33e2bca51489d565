// The counts with which the bricks of a set notice that one of them has gone back in time. Clients
// carry them from brick to brick. See docs/internals/recovery.md.
#pragma once

#include <cstdint>

#include "core/keys.h"

namespace ashlar::peer_counts {

/// In the reply to SETVOLUME, with the value 1: the brick knows the following requests.
inline constexpr KeyName is_known{"ashlar.peer-counts"};

/// Returns the brick's counts for `pair`. It does not wait for the disk.
inline constexpr std::uint32_t query_ipc = 0x41524520;
/// Gives the brick the `own` and `seen` of its peer, and then answers like `query_ipc`. The brick
/// becomes unverified if the peer has seen a higher count than it has.
inline constexpr std::uint32_t update_ipc = 0x41524521;

/// In both requests: a text without spaces that names the volume, this brick and its peer.
inline constexpr KeyName pair{"ashlar.count-pair"};
/// In both requests, with any value: the brick raises its count although it has not restarted.
inline constexpr KeyName renew{"ashlar.count-renew"};
/// As `renew`, but the brick raises its count only within the range that it has reserved on disk.
inline constexpr KeyName step{"ashlar.count-step"};
/// The brick's count for this peer, which is no higher than that on its disk. It is absent if no
/// count can contradict the brick, because the brick is new or knows that it has been reverted.
inline constexpr KeyName own{"ashlar.count-own"};
/// The highest count of the peer that the brick has received.
inline constexpr KeyName seen{"ashlar.count-seen"};
/// In a reply, with any value: the next `update_ipc` raises the brick's count.
inline constexpr KeyName is_due{"ashlar.count-due"};

/// The checkpoint that a reverted brick reports as recovery_keys::unverified_since. It precedes
/// every change, and tells that the brick may also lack changes that were synced.
inline constexpr std::int64_t reverted_checkpoint_s = 1;

}  // namespace ashlar::peer_counts
