// Expands the keys of a listing into their versions. Each history is read under its key's lock.
#include "xlators/protocol/s3/listing/version_page.h"

#include <unistd.h>

#include <algorithm>
#include <limits>

#include "xlators/protocol/s3/listing/history_walk.h"
#include "xlators/protocol/s3/store/visibility.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/locked_key.h"

namespace ashlar::s3 {
namespace {

using ListedVersions = std::vector<ListedVersion>;

/// Returns the order below which a page continues. After an ID that has been deleted, it repeats
/// the key, because it must not leave a version out.
std::int64_t order_limit_ns(const History& history, std::string_view after) {
  constexpr std::int64_t unlimited = std::numeric_limits<std::int64_t>::max();
  if (after != null_id && !is_digest_id(after)) return parse_signed(after).value_or(unlimited);
  const Version* last = history.find(after);
  return last != nullptr ? last->order_ns : unlimited;
}

/// As visible_metadata, it hides the stored ETag from a caller who may not read the file.
Result<ObjectMetadata> shown_metadata(const Files& files, const Version& version) {
  if (version.is_marker || is_surely_readable(files, version.stat, version.has_acl))
    return version.metadata;
  TRY(const bool is_readable, files.permits(files.inodes().intern(version.stat), R_OK));
  return is_readable ? version.metadata : ObjectMetadata::derived(version.stat);
}

Result<ListedVersions> versions_in_history(const Bucket& bucket, const std::string& text,
                                           std::string_view after, std::size_t count_max) {
  ListedVersions listed;
  const Result<Key> key = Key::parse(text);
  if (!key || key->is_directory()) return listed;
  const auto read = [&](LockedKey& locked) -> Result<Void> {
    const History& history = locked.history();
    const std::int64_t limit_ns = order_limit_ns(history, after);
    for (const Version& version : history.versions()) {
      if (version.order_ns >= limit_ns) continue;
      if (listed.size() == count_max) break;
      TRY(ObjectMetadata metadata, shown_metadata(bucket.files(), version));
      const std::uint32_t uid = version.stat.is_valid() ? version.stat.uid : bucket.node().stat.uid;
      listed.push_back({{text, std::move(metadata), uid, std::string(history.id_of(version))},
                        version.is_marker,
                        &version == &history.versions().front(),
                        version.order_ns});
    }
    return Void{};
  };
  // A current file that the caller cannot reach must not be taken for a deleted one.
  TRY_VOID(LockedKey::with(bucket.housekeeping(), *key, read));
  return listed;
}

Result<ListedVersions> versions_of(const Bucket& bucket, const ListItem& item,
                                   std::size_t count_max) {
  if (item.has_history) return versions_in_history(bucket, item.key, "", count_max);
  ListedVersion only{item, false, true};
  if (item.object) {
    const FileTime now = bucket.files().lane().wall_time();
    only.order_ns = to_nanoseconds(std::min(item.object->mtime, now));
    if (only.version_id.empty()) only.version_id = null_id;  // the key ends with a slash
  }
  return ListedVersions{std::move(only)};
}

/// Appends the versions of the keys until `listed` has `count_max` items, or a few more.
Result<Void> append_versions(const Bucket& bucket, std::span<const ListItem> keys,
                             std::size_t count_max, ListedVersions& listed) {
  constexpr std::size_t batch_keys_max = 16;
  while (!keys.empty() && listed.size() < count_max) {
    std::vector<ListedVersions> batch(std::min(keys.size(), batch_keys_max));
    TRY_VOID(for_each_in_parallel(batch.size(), [&](std::size_t i) -> Result<Void> {
      TRY(batch[i], versions_of(bucket, keys[i], count_max - listed.size()));
      return Void{};
    }));
    for (ListedVersions& versions : batch)
      if (listed.size() < count_max) std::ranges::move(versions, std::back_inserter(listed));
    keys = keys.subspan(batch.size());
  }
  return Void{};
}

}  // namespace

Result<VersionPage> list_versions(const Bucket& bucket, DirectoryReader& reader,
                                  const ListQuery& query, std::string_view after) {
  TRY_VOID(bucket.check_owner());
  VersionPage page;
  if (query.items_max == 0) return page;
  // One item more than the page holds shows that the listing is truncated.
  const std::size_t count_max = query.items_max + 1;
  if (!after.empty() && query.marker.starts_with(query.prefix) &&
      common_prefix(query.marker, query.prefix, query.delimiter).empty()) {
    TRY(page.items, versions_in_history(bucket, query.marker, after, count_max));
  }
  for (ListQuery rest = query; page.items.size() < count_max;) {
    rest.items_max = count_max - page.items.size();
    TRY(const ListPage keys, list_keys(bucket, reader, rest));
    TRY_VOID(append_versions(bucket, keys.items, count_max, page.items));
    if (!keys.is_truncated) break;
    rest.marker = keys.items.back().key;
  }
  page.is_truncated = page.items.size() > query.items_max;
  if (page.is_truncated) page.items.resize(query.items_max);
  return page;
}

}  // namespace ashlar::s3
