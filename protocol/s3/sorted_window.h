// A READDIR for the next few names of a large directory, in the order of S3's keys. See
// docs/internals/s3.md.
#pragma once

#include <dirent.h>

#include <string>

#include "core/fops.h"
#include "core/keys.h"

namespace ashlar::sorted_window {

/// In a READDIR at offset 0: asks for the regular files and subdirectories whose sort keys are not
/// below this value, as many as fit into the request's size. They have only names and types. As
/// with s3_keys::plain_names, a name may appear twice, or belong to a linkto file.
inline constexpr KeyName from{"ashlar.sorted-from"};
/// In the reply: the entries are complete up to this sort key, or to the end if it is empty. A
/// reply without this key says nothing about the window, and the caller must list the directory.
inline constexpr KeyName last{"ashlar.sorted-last"};

/// The name, with a slash after that of a directory. Sort keys compare as bytes.
inline std::string sort_key(const DirEntry& entry) {
  return entry.d_type == DT_DIR ? entry.name + '/' : entry.name;
}

}  // namespace ashlar::sorted_window
