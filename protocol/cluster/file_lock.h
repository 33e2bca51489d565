// How an unlink treats distribute's file lock. See docs/internals/locks.md.
//
// A rename takes the file lock first, and the locks on names afterwards. An unlink that waited on
// the brick for the file lock would do so while it holds the lock on its name, which reverses that
// order.
#pragma once

#include "core/dict.h"
#include "core/keys.h"
#include "core/result.h"

namespace ashlar::file_lock {

inline constexpr const char* domain = "dht.file.migrate";

/// In an UNLINK: with the value 1, the brick fails with EBUSY if another client holds the file
/// lock, and puts this key into the error. With the value 0, it removes the name regardless.
inline constexpr KeyName yields{"ashlar.unlink-yields"};

inline void yield_to_holder(Dict& xdata) { xdata.set_int(yields, 1); }
inline void ignore_holder(Dict& xdata) { xdata.set_int(yields, std::int64_t{0}); }
inline bool has_yielded(const Error& error) {
  return error == Errno::busy && error.xdata.contains(yields);
}

}  // namespace ashlar::file_lock
