// Asks an unverified brick for a checkpoint that can be compared with the times of files.
#pragma once

#include <cstdint>

#include "core/dict.h"
#include "protocol/keys.h"

namespace ashlar::trusted_checkpoint {

inline constexpr std::int64_t request_value = 2;

/// As recovery_keys::request(), but a brick whose clock is suspect reports the checkpoint 0, unless
/// it has been reverted.
inline void request(Dict& xdata) { xdata.set_int(recovery_keys::unverified_since, request_value); }
inline bool is_requested(const Dict& xdata) {
  return xdata.get_int(recovery_keys::unverified_since) == request_value;
}

}  // namespace ashlar::trusted_checkpoint
