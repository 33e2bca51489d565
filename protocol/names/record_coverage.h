// The request with which heal learns whether the name records explain everything that a brick has
// yet to heal. See xlators/features/name-records/README.md.
#pragma once

#include <cstdint>

namespace ashlar::name_votes {

/// Returns a bool under `message_key`: the brick has no change of names without a record that may
/// still need heal.
inline constexpr std::uint32_t coverage_ipc = 0x414e5607;

}  // namespace ashlar::name_votes
