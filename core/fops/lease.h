// The constants of the LEASE fop.
#pragma once

#include <array>
#include <cstdint>

#include "core/keys.h"

namespace ashlar {

/// In the xdata of any fop: the 16-byte id of the lease owner on whose behalf the fop is made.
inline constexpr KeyName lease_id_key{"lease-id"};
using LeaseId = std::array<std::uint8_t, 16>;

/// What LEASE asks for.
namespace lease_cmd {
inline constexpr std::uint32_t get = 1, set = 2, unlock = 3;
}
namespace lease_type {
inline constexpr std::uint32_t none = 0, read = 1, read_write = 2;
}

}  // namespace ashlar
