// Deletes objects and buckets.
#pragma once

#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// An object that is already absent needs a sync too, because a mount or a request that has failed
/// may have deleted it a moment ago.
enum class Absence : std::uint8_t { durable, needs_sync };

/// Deletes the object if it exists. The caller then prunes the path that prune_path() returns.
/// Suspends. errors  PreconditionFailed
Result<Absence> remove_object(const Bucket& bucket, const Key& key,
                              const DeleteCondition& condition);
/// Makes all earlier deletions in the bucket durable, at any depth. Suspends.
/// errors  NoSuchBucket · notconn: a subvolume is unreachable
Result<Void> sync_removals(const Bucket& bucket);
std::vector<std::string> prune_path(const Key& key);

/// Deletes a bucket that holds only temporary files, unfinished uploads and directories that are
/// not objects. The caller has checked the permission. Suspends. errors  BucketNotEmpty
Result<Void> remove_bucket(const Bucket& bucket);

}  // namespace ashlar::s3
