// GlusterFS's checksum of a volume's `info` file.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::glusterd {

/// Returns the number stored in `cksum` for the text of an `info` file. glusterd compares it at
/// startup and when it probes a peer that already has volumes.
/// cost  sorts the lines; copies the text once
std::uint32_t info_checksum(std::string_view text);

}  // namespace ashlar::glusterd
