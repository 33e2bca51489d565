// Lists the keys that have any version, whether or not they have a current one.
#pragma once

#include "xlators/protocol/s3/listing/walk.h"

namespace ashlar::s3 {

/// As list_page, but also returns the keys that have a history. A key whose history turns out to be
/// empty may be among them. The page can have up to twice the items that the query asks for.
/// Suspends.
Result<ListPage> list_keys(const Bucket& bucket, DirectoryReader& reader, const ListQuery& query);

}  // namespace ashlar::s3
