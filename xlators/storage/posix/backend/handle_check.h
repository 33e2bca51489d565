// The brick's part of the volume check: compares handles with names, and repairs them
// (docs/internals/volume-check.md). All functions block, and may run on any thread.
#pragma once

#include <cstdint>

#include "protocol/check/messages.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// A sharded file is not empty if its size xattr says otherwise.
Result<bool> is_empty_file(const Node& node, const struct stat& st);

/// Returns a path that the file's back references record, even if it is gone, or an empty string.
Result<std::string> last_path(const Brick& brick, const Node& file);

/// Examines a few thousand handles and directory entries while the brick changes.
fsck::ScanReply scan_handles(const Brick& brick, const fsck::ScanRequest& request,
                             std::int64_t now_s);

/// Fills in all but `is_read_only`. `is_retained` says that the file has the xattrs of WORM.
Result<fsck::Probe> probe_handle(const Brick& brick, const Gfid& gfid, std::int64_t now_s);

/// Examines a suspect of scan_handles again, and repairs it as far as the mode allows. No fop may
/// change the brick meanwhile. A nameless file is removed: by `repair` only if it is empty.
/// is_open  a client has the object with the suspect's gfid open
Result<fsck::Verdict> examine_handle(const Brick& brick, const fsck::Examination& request,
                                     bool is_open);

}  // namespace ashlar::posix
