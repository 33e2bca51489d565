// Produces one page of a listing by walking a bucket's directories in the order of keys.
#pragma once

#include "xlators/protocol/s3/listing/directory_reader.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

struct ListQuery {
  std::string prefix, delimiter;
  std::string marker;  ///< Only greater keys and common prefixes are listed.
  std::size_t items_max = 1000;
  FileTime began;  ///< When the first page was requested.
};

struct ListItem {
  std::string key;
  std::optional<ObjectMetadata> object;  ///< Of the current version.
  std::uint32_t uid = 0;
  std::string version_id = {};  ///< Of a file, if the bucket has versions.
  bool has_history = false;     ///< Only list_keys() sets it.
};

struct ListPage {
  std::vector<ListItem> items;
  bool is_truncated = false;
};

/// It also removes the abandoned temporary files that it passes. Suspends.
/// errors  acces: the caller may not read the bucket · notconn: a subvolume is down
Result<ListPage> list_page(const Bucket& bucket, DirectoryReader& reader, const ListQuery& query);

/// Returns the lowest name in a directory that can lead to an item.
/// path  of the directory; it is empty or ends with a slash
std::string first_name(const ListQuery& query, const std::string& path);
/// Returns the key up to the first delimiter after the prefix, or an empty text if there is none.
std::string_view common_prefix(std::string_view key, std::string_view prefix,
                               std::string_view delimiter);

}  // namespace ashlar::s3
