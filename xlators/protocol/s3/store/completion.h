// Turns the parts of a multipart upload into an object (docs/internals/s3.md).
#pragma once

#include "xlators/protocol/s3/http/memory_budget.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/store/new_object.h"

namespace ashlar::s3 {

/// What CompleteMultipartUpload asks for.
struct Completion {
  struct Part {
    std::uint64_t number = 0;
    std::string etag;
    const ChecksumKind* checksum_kind = nullptr;
    std::string checksum;
  };

  std::string_view upload_id, key;
  std::vector<Part> parts;  ///< Not empty, and in ascending order.
  WriteCondition condition;
  /// What the client expects of the object.
  const ChecksumKind* checksum_kind = nullptr;
  std::string_view checksum, checksum_type;
  std::optional<std::uint64_t> bytes;
};

/// Publishes the object and removes the upload. If an earlier request has done so, it returns the
/// same object. After a failure, the upload can be completed again. Suspends.
/// errors  InvalidPart, EntityTooSmall, BadDigest, InvalidRequest · as Upload::with and publish
Result<NewObject> complete_upload(const Bucket& bucket, const MemoryBudget& budget,
                                  const Completion& completion);

}  // namespace ashlar::s3
