// Lock delegations: a brick lets one client grant the POSIX locks of a file itself for a while.
// See docs/internals/locks.md.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/call.h"
#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::lock_delegation {

/// How long a client may grant locks. The brick counts from its grant, and the client from the
/// departure of its request. A brick's grace period after a restart is longer.
inline constexpr Nanos term = std::chrono::seconds(2);
inline constexpr Nanos client_term = std::chrono::milliseconds(1900);

/// Whether a cache that was invalidated at `invalidated_at` for an earlier lock on the same file
/// can be kept for the lock whose reply has `xdata`.
inline bool keeps_cache(const Dict& xdata, Nanos invalidated_at) {
  const auto since = xdata.get_int(held_since);
  return since && Nanos(*since) <= invalidated_at;
}

/// A hash of a set of locks that depends neither on their order nor on how they are split.
class Digest {
 public:
  /// Adds a lock on the bytes from `first` to `last`, both included.
  void add(const LkOwner& owner, bool is_write, std::int64_t first, std::int64_t last) {
    std::uint64_t kind = is_write ? 1 : 2;
    for (const char byte : owner.view()) kind = mix(kind + static_cast<unsigned char>(byte));
    sum_ += mix(kind + static_cast<std::uint64_t>(last) + 1) -
            mix(kind + static_cast<std::uint64_t>(first));
  }
  std::int64_t value() const { return static_cast<std::int64_t>(sum_ >> 1); }

 private:
  /// The finalizer of SplitMix64.
  static std::uint64_t mix(std::uint64_t bits) {
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9ULL;
    bits = (bits ^ bits >> 27) * 0x94d049bb133111ebULL;
    return bits ^ bits >> 31;
  }

  std::uint64_t sum_ = 0;
};

}  // namespace ashlar::lock_delegation

// How a mount delays the return of a lock delegation until the kernel has written the file's dirty
// pages. Nothing here leaves the client. See docs/internals/locks.md.
namespace ashlar::mapped_writes {

/// After the first request, protocol/client grants no lock on the file, but keeps the delegation
/// until the second. It answers both without suspending.
inline constexpr std::uint32_t hold_ipc = 0x414d5701, release_ipc = 0x414d5702;

}  // namespace ashlar::mapped_writes
