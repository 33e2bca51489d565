// The two kinds of rename into the recycle bin (docs/internals/recycle-bin.md).
#pragma once

#include <cstdint>

#include "protocol/recycle.h"

namespace ashlar::recycle {

/// A value of keep_key: the client has looked the file up.
inline constexpr std::int64_t examined = 1;
/// A value of keep_key: the client knows only the name, and takes no lock. The request fails with
/// EBUSY if the file needs more than that, for example because it has other names.
inline constexpr std::int64_t unexamined = 2;

inline bool is_unexamined(const Dict& xdata) { return xdata.get_int(keep_key) == unexamined; }

}  // namespace ashlar::recycle
