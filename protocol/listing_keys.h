// The key with which a brick's translators ask storage for a cheaper listing. See
// docs/internals/protocol-extensions.md.
#pragma once

#include "core/keys.h"

namespace ashlar::listing_keys {

/// In a READDIR: each entry other than "." and ".." gets its gfid and its type, but no other
/// attribute. The gfid stays null if it cannot be read.
/// In a request for the ancestry of a directory: the reply has only the gfid of the parent, and the
/// gfid and name of the directory.
inline constexpr KeyName gfids_only{"ashlar.gfids-only"};

}  // namespace ashlar::listing_keys
