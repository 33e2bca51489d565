#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::glusterd {

/// The number that `cksum` holds for the text of an `info` file: peers and restarts compare it.
/// cost    linear, one copy of the text      source  `spec/glusterd.md` §3
std::uint32_t info_checksum(std::string_view text);

}  // namespace ashlar::glusterd
