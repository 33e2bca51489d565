// What translators of one client tell each other with an OPEN; none of it reaches a brick.
#pragma once

#include "core/keys.h"

namespace ashlar::open_keys {

/// The content of the file is at hand, and stays so for this fd: it need not be open at the bricks to be read.
inline constexpr KeyName content_is_here{"ashlar.content-is-here"};

}  // namespace ashlar::open_keys
