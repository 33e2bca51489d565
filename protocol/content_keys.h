// The key by which a client's cache tells the mount that a file's data is unchanged. See
// docs/internals/protocol-extensions.md.
#pragma once

#include "core/keys.h"

namespace ashlar::content_keys {

/// In the reply to a LOOKUP: a positive number that identifies the file's data within this process.
/// If two replies have the same number, the data has not changed between them.
inline constexpr KeyName serial{"ashlar.content-serial"};

}  // namespace ashlar::content_keys
