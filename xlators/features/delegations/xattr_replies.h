// Answers the request for all xattrs that a client caches (delegation::xattrs_key).
#pragma once

#include <cstddef>

#include "core/dict.h"

namespace ashlar::delegation {

/// The xattrs of one reply may have this many bytes, so that the reply fits into an RPC record.
inline constexpr std::size_t xattr_bytes_per_reply = 1 << 20;

/// Replaces the key with the patterns that storage/posix understands. False if it was not there.
bool expand_xattr_request(Dict& request);
/// Marks the xattrs of one object as complete, reports whether it has others, and subtracts their
/// size from `room`. If they are too large, removes them instead.
void finish_xattr_reply(Dict& reply, std::size_t& room);

}  // namespace ashlar::delegation
