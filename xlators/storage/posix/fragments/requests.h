// The requests that cluster/disperse attaches to an xattrop, except those that wait for the disk.
#pragma once

#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

/// Executes the requests that must precede the update of the counters. The caller holds the
/// object's update lock. Blocks.
Result<Void> prepare_fragment(const Brick& brick, const Target& target, const Dict& counters,
                              const Dict& xdata);

/// Adds the state that a client requests when it locks an object. Blocks.
Result<Void> describe_last_change(const Brick& brick, const Target& target, Dict& reply);

}  // namespace ashlar::posix
