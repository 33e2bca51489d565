// Produces one page of ListObjectVersions for a bucket with versions.
#pragma once

#include "xlators/protocol/s3/listing/walk.h"

namespace ashlar::s3 {

/// A version, a delete marker, or a common prefix. Of a marker's metadata, only the mtime is set.
struct ListedVersion : ListItem {
  bool is_marker = false;
  bool is_latest = false;
  std::int64_t order_ns = 0;
};

struct VersionPage {
  std::vector<ListedVersion> items;
  bool is_truncated = false;
};

/// after   if not empty, the page begins within the key query.marker, below this version. It is an
///         ID, or an order in decimal digits, which stays usable when its version is deleted.
/// Suspends. errors  AccessDenied: the caller is neither the owner nor root · as list_page
Result<VersionPage> list_versions(const Bucket& bucket, DirectoryReader& reader,
                                  const ListQuery& query, std::string_view after);

}  // namespace ashlar::s3
