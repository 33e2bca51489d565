// The hash function that places names. It must give the same values as GlusterFS's.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::distribute {

/// The position of a name in the 32-bit hash space (docs/internals/distribution.md).
std::uint32_t hash_of(std::string_view name);

}  // namespace ashlar::distribute
