// What shard asks of translators below it beyond GlusterFS's protocol; bricks pass it by.
#pragma once

#include "core/keys.h"

namespace ashlar::counter_keys {

/// In an xattrop, with the value 1: the caller has read what this is added to. Where a change was cut short, copies may
/// differ: replicate and disperse make them equal, add nothing and answer EAGAIN, so that the caller reads it again. Distribute does
/// not repeat it where a file has moved with the sum.
inline constexpr KeyName was_read{"ashlar.counter-was-read"};

}  // namespace ashlar::counter_keys
