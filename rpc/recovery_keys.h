// How a brick reports that it may have lost changes that were not synced, and how the self-heal
// daemon clears that state. docs/durability.md describes the procedure.
#pragma once

#include <cstdint>
#include <optional>

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::recovery_keys {

/// In the xdata of a LOOKUP, XATTROP or FXATTROP, with any value: asks whether the brick is
/// unverified. An unverified brick sets the key in the xdata of its reply, and of an error, to the
/// time of its last checkpoint in seconds since 1970. Changes after that time may be missing or
/// partly present on it, whatever their xattrs say. Other bricks leave the key out.
inline constexpr KeyName unverified_since{"ashlar.unverified-since"};

/// Asks for `unverified_since`.
inline void request(Dict& xdata) { xdata.set_int(unverified_since, 1); }
/// Reads `unverified_since` from the xdata of a reply. Empty: the brick is verified.
inline std::optional<std::int64_t> unverified_in(const Dict& xdata) {
  return xdata.get_int(unverified_since);
}

}  // namespace ashlar::recovery_keys
