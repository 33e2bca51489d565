// The settings of a bucket, and their stored form (docs/internals/s3-versions.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/gfid.h"
#include "xlators/protocol/s3/policy/bucket_policy.h"

namespace ashlar::s3 {

struct BucketSettings {
  std::optional<BucketPolicy> policy;

  /// gfid  of the bucket
  std::string encode(const Gfid& gfid) const;
  /// Returns nothing if any part is damaged or unknown. What could give access or delete objects
  /// is left out if the text was written for another bucket, of which this one is a copy. May
  /// suspend.
  static std::optional<BucketSettings> decode(std::string_view text, const Gfid& gfid);
};

}  // namespace ashlar::s3
