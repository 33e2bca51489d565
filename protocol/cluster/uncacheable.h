// The key with which a translator keeps its reply out of the cache of delegations
// (docs/internals/delegations.md).
#pragma once

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::delegation {

/// In the xdata of a reply, with the value 1: a delegation does not show that it stays valid.
inline constexpr KeyName uncacheable_key{"ashlar.uncacheable"};

inline void set_uncacheable(Dict& reply) { reply.set_int(uncacheable_key, 1); }
inline bool is_cacheable(const Dict& reply) { return !reply.contains(uncacheable_key); }

}  // namespace ashlar::delegation
