// Deletes objects and buckets.
#pragma once

#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// An object that is already absent needs a sync too, because a mount or a request that has failed
/// may have deleted it a moment ago.
enum class Absence : std::uint8_t { durable, needs_sync };

/// What a request asks for one key.
struct Deletion {
  /// Without it, a bucket with versions gets a delete marker.
  std::optional<std::string_view> version_id;
  DeleteCondition condition;
  bool bypasses_governance = false;
  /// The outcome if the deletion turns out to destroy the version "null" for good.
  Result<Void> may_destroy_null = Void{};
};

struct Deleted {
  Absence absence = Absence::needs_sync;
  /// The ID of the delete marker that was added or removed, if any.
  std::string marker_id = {};
};

/// Carries out the deletions of one key in their order, except that the latest version goes last if
/// it is named by its ID. Returns the outcome of each. What does not exist counts as deleted. The
/// caller then prunes the path that prune_path() returns.
/// Suspends. errors  PreconditionFailed · as LockedKey
std::vector<Result<Deleted>> remove_versions(const Bucket& bucket, const Key& key,
                                             std::span<const Deletion> deletions);
/// Makes all earlier deletions in the bucket durable, at any depth. Suspends.
/// errors  NoSuchBucket · notconn: a subvolume is unreachable
Result<Void> sync_removals(const Bucket& bucket);
std::vector<std::string> prune_path(const Key& key);

/// Deletes a bucket that holds only temporary files, unfinished uploads and directories that are
/// not objects. The caller has checked the permission. Suspends. errors  BucketNotEmpty
Result<Void> remove_bucket(const Bucket& bucket);

}  // namespace ashlar::s3
