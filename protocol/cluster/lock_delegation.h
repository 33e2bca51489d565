// Lock delegations: a brick lets one client grant the POSIX locks of a file itself for a while.
// See docs/internals/locks.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "core/call.h"
#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::lock_delegation {

/// How long a client may grant locks. The brick counts from its grant, and the client from the
/// departure of its request. A brick's grace period after a restart is longer.
inline constexpr Nanos term = std::chrono::seconds(2);
inline constexpr Nanos client_term = std::chrono::milliseconds(1900);

/// In the reply to a request with lock_keys::shortcuts, with the value 1: the brick would delegate.
inline constexpr KeyName offer{"ashlar.lk.offer"};

/// In a request with lock_keys::shortcuts: the Digest of the locks that the client has on the file
/// before this one. In the reply, with the value 1: the client holds the delegation, and the brick
/// has forgotten the client's locks.
inline constexpr KeyName delegate{"ashlar.lk.delegate"};

/// In a request for a lock, with the value 1: the client has granted it under its delegation.
/// In an unlock: the client has sent all such locks, and returns the delegation.
inline constexpr KeyName hand_back{"ashlar.lk.hand-back"};

/// In the reply to a request for a lock, within the client: a lane time since which no other client
/// has locked or changed the file.
inline constexpr KeyName held_since{"ashlar.lk.held-since"};

/// The domain of the contention notice that recalls a delegation.
inline constexpr std::string_view recall_domain = "ashlar.lk.recall";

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
