// Facts about a caller that Ashlar's clients send to a brick besides its uid, gid and groups.
#pragma once

#include <cstdint>

#include "core/call.h"
#include "protocol/fops/credential_flags.h"
#include "protocol/keys.h"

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
