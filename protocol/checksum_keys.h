// Checksums of the pieces of a range, which our own bricks tell, so that heal copies what differs and not all around it.
#pragma once

#include "core/keys.h"

namespace ashlar::checksum_keys {

/// In the xdata of an RCHECKSUM: a key of `key_bytes` that nobody else knows, so that nobody can make two pieces with the same
/// checksum. In the reply: `sum_bytes` for each piece, POLY1305 of what is in it; all zeros for one that holds zeros only. The
/// other checksums are left out then.
inline constexpr KeyName pieces{"ashlar.checksums"};
inline constexpr std::uint32_t piece_bytes = 4096;
inline constexpr std::size_t key_bytes = 32, sum_bytes = 16;

}  // namespace ashlar::checksum_keys
