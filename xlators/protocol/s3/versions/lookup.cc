// Searches the current file without a lock, and the history under the key's lock.
#include "xlators/protocol/s3/versions/lookup.h"

#include <fcntl.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/versions/history_directory.h"

namespace ashlar::s3 {
namespace {

std::unexpected<Error> version_not_found(VersionId id) {
  if (!id) return key_not_found();
  return refuse(codes::no_such_version, "The specified version does not exist.");
}

std::unexpected<Error> version_is_marker(const History& history, const Version& marker,
                                         VersionId id) {
  Error error =
      (id ? refuse(codes::method_not_allowed, "The version is a delete marker.") : key_not_found())
          .error();
  add_header(error, "x-amz-delete-marker", "true");
  add_header(error, "x-amz-version-id", history.id_of(marker));
  if (id) {
    add_header(error, "Last-Modified", http_date(marker.metadata.mtime.sec));
    add_header(error, "Allow", "DELETE");
  }
  return std::unexpected(std::move(error));
}

}  // namespace

Result<Void> check_id_is_possible(const Bucket& bucket, VersionId id) {
  if (!id || *id == null_id || bucket.settings().has_versions()) return Void{};
  return refuse(codes::invalid_argument,
                "The bucket has never had versioning, so the only version ID is null.");
}

Result<Object> find_version(const LockedKey& locked, VersionId id) {
  const History& history = locked.history();
  if (history.versions().empty()) return version_not_found(id);
  const Version* version = id ? history.find(*id) : &history.versions().front();
  if (version == nullptr) return version_not_found(id);
  if (version->is_marker) return version_is_marker(history, *version, id);
  return locked.look_up(*version);
}

Result<Object> find_version(const Bucket& bucket, std::string_view text, VersionId id) {
  TRY_VOID(check_id_is_possible(bucket, id));
  Result<Object> object = bucket.find_object(text);
  if (!bucket.settings().has_versions() || (object && (!id || *id == object->version_id)) ||
      (!object && code_of(object.error()) != codes::no_such_key))
    return object;
  if (id) TRY_VOID(bucket.check_owner());
  const Result<Key> key = Key::parse(text);
  if (!key || key->is_directory() || !bucket.check_owner()) return version_not_found(id);
  // A key keeps its history while it has a version, so a version cannot escape both lookups.
  TRY(const std::optional<Node> history, bucket.housekeeping().find_directory(history_path(*key)));
  if (!history) return version_not_found(id);
  TRY_VOID(LockedKey::with(bucket, *key, [&](LockedKey& locked) -> Result<Void> {
    TRY(object, find_version(locked, id));
    return Void{};
  }));
  return object;
}

Result<OpenObject> open_version(const Bucket& bucket, std::string_view key, VersionId id,
                                bool wants_data) {
  constexpr int attempts_max = 50;
  const Files& files = bucket.files();
  for (int attempt = 1;; ++attempt) {
    TRY(Object object, find_version(bucket, key, id));
    Result<FdPtr> fd = FdPtr();
    if (wants_data && !object.node.stat.is_dir())
      fd = files.open(object.node.inode, O_RDONLY);
    else if (const Result<Void> readable = files.check_readable(object.node.inode); !readable)
      fd = std::unexpected(readable.error());
    if (fd) return OpenObject{std::move(object), *std::move(fd)};
    if (!is_gone(fd.error()) || attempt == attempts_max) return std::unexpected(fd.error());
  }
}

}  // namespace ashlar::s3
