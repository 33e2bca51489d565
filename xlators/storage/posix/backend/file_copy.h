// Copies the data and the attributes of an object within a brick's file system. Everything blocks.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// In the order of the listing, in which they are known to fit on ext4.
using XattrList = std::vector<std::pair<std::string, std::string>>;

struct CopiedContents {
  Descriptor source, copy;
  std::uint64_t data_begin = 0, data_end = 0;  ///< A range of the source that has no hole.
};

/// Copies the data in [begin, end), by reflink where the file system can, and leaves holes.
/// Returns the offset of the next data, which is at least `end`.
Result<std::uint64_t> copy_data(CopiedContents& file, std::uint64_t begin, std::uint64_t end);

/// Leaves out the xattrs that the object does not have.
Result<XattrList> read_named_xattrs(const Node& node, std::vector<std::string> all);

/// Sets the owner, the mode, the xattrs and the times.
Result<Void> apply_attributes(const Node& node, const struct stat& st, const XattrList& xattrs);

}  // namespace ashlar::posix
