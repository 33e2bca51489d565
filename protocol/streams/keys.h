// Keys with which a client keeps several writes in flight that extend one file. See
// docs/internals/stream-writes.md.
#pragma once

#include "core/keys.h"
#include "core/wire_errno.h"

namespace ashlar::stream_keys {

/// In a WRITE: the next write to the file may follow this one. In the reply: all layers can keep
/// that order. A translator that cannot keep it must leave the key out of its reply.
inline constexpr KeyName stream{"ashlar.write-stream"};
/// In a WRITE, together with `stream`: the data before this write may still be on its way. The
/// brick waits for the stream writes that it has received, and then fails with `refused` if the
/// offset lies beyond the end of the file.
inline constexpr KeyName follows{"ashlar.write-follows"};
/// In the reply to SETVOLUME, with the value 1: the brick knows `follows`.
inline constexpr KeyName accepts_follows{"ashlar.accepts-write-follows"};

/// The error of a write with `follows` that must be sent again after the writes before it.
inline constexpr Errno refused = Errno::spipe;

}  // namespace ashlar::stream_keys
