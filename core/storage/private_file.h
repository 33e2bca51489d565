// Writes files that only their owner may read, such as statedumps.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar {

/// Writes a dump that only the user of this process may read. A regular file of that name is
/// replaced by a new one, so that its owner, mode and other links do not apply. Blocks.
/// errors  exist: the name is a symbolic link or another kind of file, which is left alone ·
///         those of open(2) and write(2)
Result<Void> write_private_file(const std::string& path, std::string_view text);

}  // namespace ashlar
