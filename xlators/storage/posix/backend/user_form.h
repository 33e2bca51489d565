// What a brick refuses because of the form of its xattrs. See docs/guide/containers.md.
//
// The refusals depend on the form alone, and not on the privileges of the process. Otherwise one
// replica could accept something that heal can never copy to another.
#pragma once

#include <cstdint>
#include <string_view>

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Checks that the brick can store a new object of this type, and logs a refusal.
/// errors  perm: Linux allows user.* xattrs only on regular files and directories
Result<Void> check_type_is_storable(const Brick& brick, const Log& log, std::uint32_t type,
                                    std::string_view name);

/// Checks that the brick could still use the xattrs of an object with this type and mode.
/// errors  perm: only if is_single_user()
Result<Void> check_mode_is_storable(const Brick& brick, const Log& log, std::uint32_t mode);

/// Checks that a request may set or remove this xattr, and logs a refusal.
/// errors  perm: the name is reserved, or only a process with CAP_SYS_ADMIN could store it
Result<Void> check_xattr_is_storable(const Brick& brick, const Log& log, std::string_view name);

}  // namespace ashlar::posix
