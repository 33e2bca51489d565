// What the two bricks of a replica 2 set send to each other. See docs/internals/two-replicas.md.
#pragma once

#include "core/keys.h"

namespace ashlar::lead {

/// In the requests and replies of the relay program: the encoded message.
inline constexpr KeyName message{"ashlar.lead.message"};

}  // namespace ashlar::lead
