// Finds the version of an object that a request names. All functions suspend.
#pragma once

#include "xlators/protocol/s3/store/bucket.h"
#include "xlators/protocol/s3/versions/locked_key.h"

namespace ashlar::s3 {

/// Nothing stands for the latest version.
using VersionId = std::optional<std::string_view>;

/// errors  InvalidArgument: the bucket has never had versioning, and the ID is not "null"
Result<Void> check_id_is_possible(const Bucket& bucket, VersionId id);

/// The key need not be valid. An error about a delete marker has the headers that describe it.
/// errors  NoSuchKey · NoSuchVersion · MethodNotAllowed: the ID is a marker's
///         AccessDenied: only the bucket's owner and root may use old versions
Result<Object> find_version(const Bucket& bucket, std::string_view key, VersionId id);
Result<Object> find_version(const LockedKey& locked, VersionId id);

/// As find_version, and checks that the caller may read it.
/// wants_data  whether to open the file
Result<OpenObject> open_version(const Bucket& bucket, std::string_view key, VersionId id,
                                bool wants_data);

}  // namespace ashlar::s3
