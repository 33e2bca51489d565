// Facts about a caller that Ashlar's clients send to a brick besides its uid, gid and groups.
#pragma once

#include <cstdint>

#include "core/call.h"
#include "core/keys.h"
#include "protocol/fops/credential_flags.h"

namespace ashlar::caller_flags {

inline bool has(const Call& call, std::uint32_t flag) { return (call.time_flags & flag) != 0; }

/// Returns the call as root's, marked as housekeeping.
inline Call for_housekeeping(Call call = {}) {
  call.uid = call.gid = 0;
  call.groups.clear();
  call.time_flags |= housekeeping;
  return call;
}

}  // namespace ashlar::caller_flags

namespace ashlar::caller_keys {

/// In the reply to SETVOLUME, with the value 1: the brick accepts `groups`.
inline constexpr KeyName accepts_groups{"ashlar.accepts-groups"};
/// In a request: all supplementary groups of a caller that has more than a credential can hold, as
/// XDR unsigned integers.
inline constexpr KeyName groups{"ashlar.groups"};

}  // namespace ashlar::caller_keys
