// The names of the actions that a bucket policy can allow or deny, without the prefix "s3:".
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace ashlar::s3 {

/// Amazon's actions, and MinIO's HeadBucket. The lists include those for which the gateway has no
/// operation, because policies that were written for Amazon S3 name them.
std::span<const std::string_view> bucket_actions();
std::span<const std::string_view> object_actions();

bool is_object_action(std::string_view action);
/// Whether its requests have a prefix and a delimiter.
bool is_listing_action(std::string_view action);

/// Turns GetObjectAcl into GetObjectVersionAcl, for example. The name must contain "Object".
std::string with_version(std::string_view action);
/// The inverse, which also turns ListBucketVersions into ListBucket. Other actions stay.
std::string without_version(std::string_view action);

}  // namespace ashlar::s3
