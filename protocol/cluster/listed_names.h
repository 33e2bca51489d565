// The key with which a listing asks for given entries of a directory.
#pragma once

#include "core/keys.h"

namespace ashlar::listing_keys {

/// In a READDIRP: names, each followed by a slash. The reply has those of them that exist, instead
/// of the entries at the offset, and has this key with the value 1.
inline constexpr KeyName listed_names{"ashlar.listed-names"};

}  // namespace ashlar::listing_keys
