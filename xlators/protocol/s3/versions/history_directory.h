// The directories that hold old versions. The history of the key a/b/c is the directory
// BUCKET/.ashlar-s3/old/a/b/.ashlar-s3/c. All functions that return a Result suspend.
#pragma once

#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// Returns the path from the bucket to the directory below `old` that mirrors `directories`.
std::vector<std::string> old_path(Path directories);
std::vector<std::string> history_path(const Key& key);

/// Creates `old` unless it exists. It is never pruned, so a storage class rule can name it.
Result<Void> ensure_old_directory(const Bucket& bucket);

/// Returns the version that a regular file is. The node needs the xattrs of the metadata and of the
/// access ACL.
Version version_of(const Node& file);

/// Calls `add` for each version and marker in a history directory, in no order.
Result<Void> read_history(const Files& own, const InodePtr& directory,
                          const std::function<Result<Void>(Version)>& add);

}  // namespace ashlar::s3
