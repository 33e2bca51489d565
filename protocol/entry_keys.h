// What our own clients ask of an UNLINK beyond GlusterFS's protocol; bricks that do not know it pass it by.
#pragma once

#include "core/keys.h"

namespace ashlar::unlink_keys {

/// In the request, with the value 1: what has the xattr linkto stays, and the answer is EBUSY.
inline constexpr KeyName no_linkto{"ashlar.unlink-no-linkto"};

/// In the request, with the value 1: the last name of a file stays, and the answer is EBUSY. For who knows that others have it
/// by another name.
inline constexpr KeyName keeps_last{"ashlar.unlink-keeps-last"};

/// In our own client's answer: the connection was lost, and the name is not there. Whether the request was carried out, or
/// a rebalance has moved the file, it does not know.
inline constexpr KeyName found_gone{"ashlar.unlink-found-gone"};

/// A domain of inode locks whose holders a removal does not wait for: distribute's copy lock (docs/internals/migration.md). They look the
/// file up, which waits for the removal where that has come to some replicas only.
inline constexpr const char* copy_domain = "ashlar.file.copy";

}  // namespace ashlar::unlink_keys
