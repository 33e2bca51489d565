// How a client learns that a brick may have lost writes that were acknowledged but not synced.
#pragma once

#include "core/keys.h"

namespace ashlar::cache_epoch_keys {

/// A virtual xattr of any object. Its text stays the same for as long as every acknowledged write
/// is in the page cache or on the disk. It survives a crash of the brick process and an orderly
/// reboot, and changes when the host or the file system goes down under a running brick.
inline constexpr KeyName epoch{"glusterfs.ashlar.cache-epoch"};

}  // namespace ashlar::cache_epoch_keys
