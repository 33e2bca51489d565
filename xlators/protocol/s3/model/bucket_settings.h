// The settings of a bucket, and their stored form (docs/internals/s3-versions.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/gfid.h"
#include "xlators/protocol/s3/lifecycle/rules.h"
#include "xlators/protocol/s3/model/object_lock.h"
#include "xlators/protocol/s3/policy/bucket_policy.h"

namespace ashlar::s3 {

enum class Versioning : std::uint8_t { never, enabled, suspended };
/// Returns S3's word for the state, which is empty for `never`.
std::string_view status_text(Versioning versioning);
/// Reads "Enabled" or "Suspended".
std::optional<Versioning> parse_versioning(std::string_view status);

struct BucketSettings {
  std::optional<BucketPolicy> policy;
  Versioning versioning = Versioning::never;
  /// It is not stored, but follows from the mark in the bucket's gfid.
  bool has_object_lock = false;
  std::optional<DefaultRetention> default_retention;
  std::optional<Lifecycle> lifecycle;
  std::int64_t lifecycle_since_s = 0;  ///< Since when the bucket has had rules.
  /// The value of x-amz-transition-default-minimum-object-size, which is only returned to clients.
  std::string transition_minimum;

  /// Returns the settings of a bucket for which none are stored.
  static BucketSettings initial(const Gfid& gfid);

  bool has_versions() const { return versioning != Versioning::never; }
  /// Whether an upload stores the same xattrs under both settings.
  bool stamps_like(const BucketSettings& other) const {
    return versioning == other.versioning && default_retention == other.default_retention;
  }

  /// gfid  of the bucket
  std::string encode(const Gfid& gfid) const;
  /// Returns nothing if any part is damaged or unknown. What could give access or delete objects
  /// is left out if the text was written for another bucket, of which this one is a copy. May
  /// suspend.
  static std::optional<BucketSettings> decode(std::string_view text, const Gfid& gfid);
};

}  // namespace ashlar::s3
