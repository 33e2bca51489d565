#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::distribute {

/// Where in the ring of 2^32 places a name lies.
/// source  `spec/cluster.md` §2.1
std::uint32_t hash_of(std::string_view name);

}  // namespace ashlar::distribute
