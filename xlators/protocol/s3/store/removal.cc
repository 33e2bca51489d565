// Deletes objects, and finds and removes what is left in an empty bucket.
#include "xlators/protocol/s3/store/removal.h"

#include <algorithm>
#include <numeric>

#include "protocol/names/replace_condition.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/store/upload.h"
#include "xlators/protocol/s3/store/visibility.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

/// The directory of the key becomes an implicit one, even if it was created through a mount.
Result<Void> drop_directory_object(const Files& files, const Node& directory) {
  if (!directory.xattrs.contains(xattrs::implicit))
    TRY_VOID(files.replace_xattr(directory.inode, xattrs::implicit, "1"));
  if (!directory.xattrs.contains(xattrs::metadata)) return Void{};
  TRY_VOID(files.replace_xattr(directory.inode, xattrs::metadata, ""));
  return files.replace_xattr(directory.inode, xattrs::tags, "");
}

/// errors  replace_condition::refusal: the deletion needs the key's lock
Result<Absence> remove_in(const Bucket& bucket, const InodePtr& directory, const Key& key,
                          const DeleteCondition& condition) {
  const Files& files = bucket.files();
  TRY(const std::optional<Node> node,
      files.find(directory, key.name(), {xattrs::metadata, xattrs::implicit, keys::acl_access}));
  if (!node || node->stat.type() != (key.is_directory() ? S_IFDIR : S_IFREG))
    return Absence::needs_sync;
  if (condition.is_set()) {
    TRY(const std::optional<ObjectMetadata> metadata, visible_metadata(files, *node));
    if (!metadata) return Absence::needs_sync;
    TRY_VOID(condition.check(*metadata));
  }
  if (key.is_directory()) {
    TRY_VOID(drop_directory_object(files, *node));
    return Absence::needs_sync;
  }
  // If the bucket has no versions after the lookup, the file is no version that must be kept.
  TRY(const Bucket present, reload_settings(bucket));
  if (present.settings().has_versions()) return replace_condition::refusal("s3");
  TRY_VOID(unlink_examined(files, Loc::of(directory, key.name(), node->inode)));
  return Absence::durable;
}

/// For a key that has only the version "null". errors  as remove_in
Result<Deleted> remove_unlocked(const Bucket& bucket, const Key& key, const Deletion& deletion) {
  TRY_VOID(check_id_is_possible(bucket, deletion.version_id));
  // With versioning, only a directory comes here, and it has no data to lose.
  if (!bucket.settings().has_versions()) TRY_VOID(Result<Void>(deletion.may_destroy_null));
  Deleted deleted;
  TRY(const std::optional<Node> directory, bucket.find_directory(key.parents()));
  if (!directory || deletion.version_id.value_or(null_id) != null_id) return deleted;
  const auto remove = [&](const Files& files) -> Result<Void> {
    TRY(deleted.absence,
        remove_in(bucket.seen_by(files), directory->inode, key, deletion.condition));
    return Void{};
  };
  Result<Void> outcome = deletion.condition.is_set() || key.is_directory()
                             ? bucket.files().with_lock(directory->inode, key.name(), remove)
                             : remove(bucket.files());
  if (!outcome && !is_gone(outcome.error())) return std::unexpected(outcome.error());
  return deleted;
}

Result<Deleted> remove_locked(LockedKey& locked, const Deletion& deletion) {
  const Bucket& bucket = locked.bucket();
  const bool has_versions = bucket.settings().has_versions();
  const bool is_by_id = has_versions && deletion.version_id;
  const bool adds_marker = has_versions && !deletion.version_id;
  TRY_VOID(check_id_is_possible(bucket, deletion.version_id));
  if (is_by_id) TRY_VOID(bucket.check_owner());
  TRY_VOID(locked.begin_change());
  const History& history = locked.history();
  const Version* victim = is_by_id ? history.find(*deletion.version_id) : history.current();
  // While versioning is suspended, a new delete marker takes the place of the version "null".
  const bool hits_null = is_by_id ? deletion.version_id == null_id
                                  : bucket.settings().versioning != Versioning::enabled;
  if (const Version* null = history.find(null_id); hits_null && null != nullptr && !null->is_marker)
    TRY_VOID(Result<Void>(deletion.may_destroy_null));
  if (victim != nullptr && !victim->is_marker && deletion.condition.is_set()) {
    TRY(const Object object, locked.look_up(*victim));
    TRY(const std::optional<ObjectMetadata> metadata,
        visible_metadata(bucket.files(), object.node));
    TRY_VOID(deletion.condition.check(*metadata));
  }
  Deleted deleted{.absence = Absence::durable};
  if (adds_marker) {
    TRY(deleted.marker_id, locked.add_marker());
    return deleted;
  }
  if (victim == nullptr) return Deleted{};
  if (victim->is_marker) deleted.marker_id = history.id_of(*victim);
  TRY_VOID(locked.remove(*victim, deletion.bypasses_governance));
  return deleted;
}

/// Whether the deletion removes the latest version or marker by its ID, and can wait for those of
/// older versions. The ID of an implied marker depends on the version below it, so it cannot.
bool removes_latest(const History& history, const Deletion& deletion) {
  if (!deletion.version_id || history.versions().empty()) return false;
  const Version& latest = history.versions().front();
  return history.id_of(latest) == *deletion.version_id &&
         (!latest.is_marker || !latest.name.empty());
}

/// Clients delete versions in the order of their listing, the latest first. Each version would then
/// become current in turn, which takes a rename and a sync. So the latest one goes last.
/// pending  the positions of the deletions that have no outcome yet; they are taken from its end
Result<Void> remove_pending(LockedKey& locked, std::span<const Deletion> deletions,
                            std::vector<std::size_t>& pending,
                            std::span<Result<Deleted>> outcomes) {
  std::ranges::stable_partition(
      pending, [&](std::size_t at) { return removes_latest(locked.history(), deletions[at]); });
  for (; !pending.empty(); pending.pop_back()) {
    Result<Deleted> outcome = remove_locked(locked, deletions[pending.back()]);
    if (!outcome && !is_refused(outcome.error())) return std::unexpected(outcome.error());
    outcomes[pending.back()] = std::move(outcome);
  }
  return Void{};
}

struct Leftovers {
  struct Directory {
    Loc loc;
    bool is_own = false;  ///< It is the gateway's own directory, or lies below that.
  };
  std::vector<Loc> files;
  std::vector<Directory> directories;  ///< Each comes after its parent. The first is the bucket.
  InodePtr own_directory;              ///< Null if the bucket has none.
};

std::unexpected<Error> bucket_has_entries() {
  return refuse(codes::bucket_not_empty,
                "The bucket is not empty. Delete its objects with all versions and delete markers, "
                "and use a mount to delete files "
                "that S3 does not list, such as symbolic links.");
}

/// errors  BucketNotEmpty: the entry is not a leftover
Result<Void> add_leftover(const Bucket& bucket, const Leftovers::Directory& parent,
                          const std::string& name, Leftovers& found) {
  const InodePtr& directory = parent.loc.inode;
  if (directory == found.own_directory && name == settings_file_name) return Void{};
  TRY(const std::optional<Node> node, bucket.files().find(directory, name, {xattrs::metadata}));
  if (!node) return Void{};
  if (node->stat.is_regular() && temporary_kind(name) != Temporary::none) {
    found.files.push_back(Loc::of(directory, name));
    return Void{};
  }
  if (!node->stat.is_dir() || metadata_of(*node)) return bucket_has_entries();
  const bool is_own =
      directory == bucket.node().inode && name == own_directory_name && is_own_directory(*node);
  if (is_own) found.own_directory = node->inode;
  found.directories.push_back({Loc::of(directory, name, node->inode), is_own || parent.is_own});
  return Void{};
}

Result<Leftovers> find_leftovers(const Bucket& bucket) {
  const Files& files = bucket.files();
  Leftovers found{
      .directories = {{Loc::of(files.inodes().root(), bucket.name(), bucket.node().inode)}}};
  for (std::size_t i = 0; i < found.directories.size(); ++i) {
    const Leftovers::Directory directory = found.directories[i];
    const Result<Void> read =
        files.read_directory(directory.loc.inode, {}, [&](DirEntry& entry) -> Result<bool> {
          TRY_VOID(add_leftover(bucket, directory, entry.name, found));
          return true;
        });
    if (!read && !is_gone(read.error())) return std::unexpected(read.error());
  }
  return found;
}

/// The owner need not have write permission on the volume's root, or on the directories of others.
Result<Void> remove_directories(const Bucket& bucket, const Leftovers& leftovers) {
  const Bucket own = bucket.housekeeping();
  for (std::size_t i = leftovers.directories.size() - 1; i > 0; --i) {
    const auto& [loc, is_own] = leftovers.directories[i];
    if (loc.inode == leftovers.own_directory) continue;  // the settings stay as long as possible
    TRY_VOID(is_own ? own.remove_own_directory(loc.parent, loc.name)
                    : own.remove_directory(loc.parent, loc.name));
  }
  const auto remove_last = [&] {
    Rmdir op{.loc = leftovers.directories.front().loc};
    // A mount could not restore a bucket with object lock.
    if (bucket.settings().has_object_lock) op.xdata.set_int(recycle::bypass_key, 1);
    return bucket.files().unchecked().perform(std::move(op));
  };
  return leftovers.own_directory ? without_settings(bucket, remove_last) : remove_last();
}

}  // namespace

std::vector<Result<Deleted>> remove_versions(const Bucket& bucket, const Key& key,
                                             std::span<const Deletion> deletions) {
  std::vector<Result<Deleted>> outcomes;
  const auto is_done = [&] { return outcomes.size() == deletions.size(); };
  while (!is_done() && (key.is_directory() || !bucket.settings().has_versions())) {
    Result<Deleted> outcome = remove_unlocked(bucket, key, deletions[outcomes.size()]);
    if (!outcome && replace_condition::is_refusal(outcome.error())) break;
    outcomes.push_back(std::move(outcome));
  }
  if (is_done()) return outcomes;
  const std::size_t unlocked_count = outcomes.size();
  std::vector<std::size_t> pending(deletions.size() - unlocked_count);
  std::iota(pending.rbegin(), pending.rend(), unlocked_count);
  outcomes.resize(deletions.size());
  const Result<Void> ended = LockedKey::with(bucket, key, [&](LockedKey& locked) {
    return remove_pending(locked, deletions, pending, outcomes);
  });
  if (ended) return outcomes;
  outcomes.resize(unlocked_count);  // the others may not be durable
  outcomes.resize(deletions.size(), std::unexpected(ended.error()));
  return outcomes;
}

// The sync of any directory commits each brick's journal. That of a key may be pruned at any time.
Result<Void> sync_removals(const Bucket& bucket) {
  Result<Void> synced = bucket.files().sync(bucket.node().inode);
  if (!synced) TRY_VOID(bucket.check_exists());
  return synced;
}

std::vector<std::string> prune_path(const Key& key) {
  return key.is_directory() ? full_path(key) : key.parents();
}

Result<Void> remove_bucket(const Bucket& bucket) {
  const Bucket own = bucket.housekeeping();
  const Files& files = own.files();
  TRY(const Leftovers leftovers, find_leftovers(own));
  TRY_VOID(abort_all_uploads(own));
  for (const Loc& file : leftovers.files) TRY_VOID(files.remove_own(file.parent, file.name));
  Result<Void> outcome = remove_directories(bucket, leftovers);
  if (outcome) return outcome;
  if (outcome.error() == Errno::notempty || outcome.error() == Errno::exist)
    return bucket_has_entries();
  if (is_gone(outcome.error())) TRY_VOID(bucket.check_exists());
  return outcome;
}

}  // namespace ashlar::s3
