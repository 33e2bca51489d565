// How a step of distribute tells its caller that it has met the record of an unresolved rename.
#pragma once

#include "core/keys.h"

namespace ashlar::found_rename {

/// In an error, within distribute: the record, and the pid of the caller that found it.
inline constexpr KeyName record_key{"ashlar.found-rename"};
inline constexpr KeyName finder_key{"ashlar.found-rename-pid"};

}  // namespace ashlar::found_rename
