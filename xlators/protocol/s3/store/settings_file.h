// Reads and replaces the file BUCKET/.ashlar-s3/config (docs/internals/s3-versions.md). All
// functions that return a Result suspend.
#pragma once

#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

inline constexpr std::string_view settings_file_name = "config";

/// Whether an entry with the name of the gateway's own directory is that directory.
bool is_own_directory(const Node& node);
/// Returns the gateway's own directory, which it creates if it is missing.
/// errors  InvalidBucketState: a user's entry has the name
Result<Node> ensure_settings_directory(const Bucket& bucket);

/// Returns the bucket, which the caller has just found, with its settings.
/// cost    2 lookups; for a bucket that has never had settings, at most 1 in 100 ms
/// errors  InvalidBucketState, InternalError: the directory or the file is damaged or missing
Result<Bucket> load_settings(const Bucket& bucket);
/// Looks the bucket up again, and returns it with its present settings.
/// errors  NoSuchBucket · as load_settings
Result<Bucket> reload_settings(const Bucket& bucket);

/// Applies `change` to the present settings, and stores the result durably. If another request
/// stores settings meanwhile, it starts again.
/// errors  AccessDenied: the caller is neither the owner nor root · those of `change`
Result<Void> change_settings(const Bucket& bucket,
                             const std::function<Result<Void>(BucketSettings&)>& change);

/// Removes the file and the gateway's own directory, and calls `remove_bucket`. If either fails,
/// it writes the settings back.
Result<Void> without_settings(const Bucket& bucket,
                              const std::function<Result<Void>()>& remove_bucket);

}  // namespace ashlar::s3
