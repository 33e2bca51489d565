// Ashlar's extensions of the LK fop. See docs/internals/protocol-extensions.md.
#pragma once

#include "core/keys.h"

namespace ashlar::lock_keys {

/// In a GETLK request: instead of describing a lock, the brick tells whether its mandatory locks
/// would admit the caller's read or write of the range. It fails with EAGAIN if a lock forbids the
/// I/O, and with EBUSY if the caller is fenced.
inline constexpr KeyName tests_io{"ashlar.lk.test-io"};

}  // namespace ashlar::lock_keys
