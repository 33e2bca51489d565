// How glusterd makes sure that every S3 gateway obeys the settings of buckets, such as policies and
// versioning (docs/internals/s3-versions.md). A gateway of release 0.4.0 would ignore them.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::s3::bucket_settings {

/// Until the pool has this version, the gateways refuse to store settings.
inline constexpr std::uint32_t pool_version = 7;
/// In a gateway's status, with the value 1: it obeys the settings. glusterd replaces any other.
inline constexpr std::string_view status_key = "obeys_bucket_settings";

}  // namespace ashlar::s3::bucket_settings
