// The keys of storage classes (docs/internals/storage-classes.md).
#pragma once

#include <string_view>

#include "core/keys.h"

namespace ashlar::class_keys {

/// A virtual xattr: the class that holds a file, or the classes that have ranges of a directory.
inline constexpr std::string_view class_xattr = "glusterfs.class";

/// In a MKNOD, within the client: the gfid of a file in whose class the new file is to be stored.
inline constexpr KeyName beside{"ashlar.class-of"};

/// Virtual xattrs of the root, which reply like rebalance_keys::rebalance_status. Between the two,
/// the rebalance process begins no migration and writes no layout.
inline constexpr const char* rebalance_pause = "ashlar.rebalance.pause";
inline constexpr const char* rebalance_resume = "ashlar.rebalance.resume";

}  // namespace ashlar::class_keys
