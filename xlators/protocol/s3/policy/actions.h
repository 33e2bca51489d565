// The names of the actions that a bucket policy can allow or deny.
#pragma once

#include <span>
#include <string_view>

namespace ashlar::s3 {

/// Amazon's actions on buckets and objects, without the prefix "s3:". The list includes those for
/// which the gateway has no operation, because policies that were written for Amazon S3 name them.
std::span<const std::string_view> known_actions();

}  // namespace ashlar::s3
