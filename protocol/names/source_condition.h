// The condition that a rename moves the object that its client has examined.
#pragma once

#include "core/keys.h"

namespace ashlar::source_condition {

/// In a RENAME: the gfid that the old name must lead to. Otherwise the request fails with ESTALE.
/// Bricks of GlusterFS and of releases before 0.4.0 ignore the key.
inline constexpr KeyName key{"ashlar.rename-source"};

}  // namespace ashlar::source_condition
