// Keeps the gateway's replies from revealing what a mount would hide from the same user.
#pragma once

#include <map>
#include <string>

#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// Returns true if the node alone shows that the caller may read it. The node needs the xattr of
/// its access ACL.
bool is_surely_readable(const Files& files, const Node& node);
bool is_surely_readable(const Files& files, const Iatt& stat, bool with_acl);
bool has_acl(const Node& node);

/// As metadata_of. The ETag of a file that the caller may not read is no digest of its contents,
/// which would let the caller guess them. The node needs the xattrs of the metadata and of the
/// access ACL. May suspend.
Result<std::optional<ObjectMetadata>> visible_metadata(const Files& files, const Node& node);

/// Finds out whether a caller could reach keys by listing the directories of a bucket.
class ListableKeys {
 public:
  explicit ListableKeys(const Bucket& bucket) : bucket_(bucket) {}

  /// Suspends.
  Result<bool> contains(std::string_view key);

 private:
  const Bucket& bucket_;
  std::map<std::string, InodePtr> directories_;  ///< By path. Null if it cannot be listed.
};

/// Returns whether the bucket's caller may read the object, or could read a new one of this key.
/// The bucket needs the xattr of its default ACL. Suspends.
Result<bool> may_read_after_upload(const Bucket& bucket, const Key& key);

}  // namespace ashlar::s3
