// Reads and restores the fragments that salvage has kept from before a rollback. Everything blocks.
#pragma once

#include "protocol/brick/salvage_requests.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Returns the first 64-bit number in an xattr of a fragment, or 0 if the xattr is absent.
Result<std::uint64_t> read_fragment_number(const Node& fragment, KeyName xattr);

/// Copies `kept` to the handle of a new file that has no name yet. `kept` stays as it is.
/// errors  exist: the gfid is in use · inval: `kept` is too short · those of the file system
Result<Void> copy_to_new_file(const Brick& brick, const Node& kept, const salvage::NewFile& file);

}  // namespace ashlar::posix
