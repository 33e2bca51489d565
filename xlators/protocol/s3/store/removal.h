// Deletes objects and buckets.
#pragma once

#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// Deletes the object durably, if it exists. The caller then prunes the path that prune_path()
/// returns. Suspends. errors  PreconditionFailed
Result<Void> remove_object(const Bucket& bucket, const Key& key, const DeleteCondition& condition);
std::vector<std::string> prune_path(const Key& key);

/// Deletes a bucket that holds only temporary files, unfinished uploads and directories that are
/// not objects. The caller has checked the permission. Suspends. errors  BucketNotEmpty
Result<Void> remove_bucket(const Bucket& bucket);

}  // namespace ashlar::s3
