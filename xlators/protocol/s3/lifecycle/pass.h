// One pass of a bucket's lifecycle rules over its keys and uploads.
#pragma once

#include "xlators/protocol/s3/listing/directory_reader.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// Removes what the rules say is due. After an error for one key, it goes on with the next.
/// Suspends.
/// bucket     has rules, and is seen by its owner
/// deletions  is raised for each version, marker and upload that is removed
/// errors     the first failure of the volume; the pass is then incomplete
Result<Void> apply_lifecycle(const Bucket& bucket, DirectoryReader& reader, RuleDay day,
                             std::uint64_t& deletions);

}  // namespace ashlar::s3
