// The keys with which the S3 gateway asks the client graph below it for a durable name or a cheaper
// listing. cluster/distribute answers them, so they work with the bricks of any release.
#pragma once

#include "core/keys.h"

namespace ashlar::s3_keys {

/// In a RENAME of a file, with the value 1: distribute answers when the new name would survive a
/// power loss. Unlike an fsyncdir, this does not need the subvolumes that have nothing to do with
/// the name. After ENOTCONN or EIO, the name may or may not exist.
inline constexpr KeyName durable_name{"ashlar.name-durably"};

/// In every READDIR of a listing, with the value 1: distribute returns the names and types that the
/// bricks have, without attributes. A name can appear once for each subvolume, and the name of a
/// linkto file appears even if its file is gone, so the caller must remove duplicates and look up
/// each name that it uses. The listing fails if a subvolume is unreachable.
inline constexpr KeyName plain_names{"ashlar.plain-names"};

}  // namespace ashlar::s3_keys
