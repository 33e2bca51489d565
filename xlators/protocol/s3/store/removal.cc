// Deletes objects, and finds and removes what is left in an empty bucket.
#include "xlators/protocol/s3/store/removal.h"

#include "protocol/entry_keys.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/upload.h"
#include "xlators/protocol/s3/store/visibility.h"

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

Result<Absence> remove_in(const Files& files, const InodePtr& directory, const Key& key,
                          const DeleteCondition& condition) {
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
  Unlink op{.loc = Loc::of(directory, key.name(), node->inode)};
  op.xdata.set_int(unlink_keys::durable_unlink, 1);
  TRY_VOID(files.send(std::move(op)));
  return Absence::durable;
}

struct Leftovers {
  std::vector<Loc> files;
  std::vector<Loc> directories;  ///< Each comes after its parent. The first is the bucket.
};

std::unexpected<Error> bucket_has_entries() {
  return refuse(codes::bucket_not_empty,
                "The bucket is not empty. Delete its objects, and use a mount to delete files "
                "that S3 does not list, such as symbolic links.");
}

Result<Leftovers> find_leftovers(const Bucket& bucket) {
  const Files& files = bucket.files();
  Leftovers found{
      .directories = {Loc::of(files.inodes().root(), bucket.name(), bucket.node().inode)}};
  for (std::size_t i = 0; i < found.directories.size(); ++i) {
    const InodePtr directory = found.directories[i].inode;
    const Result<Void> read =
        files.read_directory(directory, {}, [&](DirEntry& entry) -> Result<bool> {
          TRY(const std::optional<Node> node,
              files.find(directory, entry.name, {xattrs::metadata}));
          if (!node) return true;
          if (node->stat.is_regular() && temporary_kind(entry.name) != Temporary::none)
            found.files.push_back(Loc::of(directory, entry.name));
          else if (node->stat.is_dir() && !metadata_of(*node))
            found.directories.push_back(Loc::of(directory, entry.name, node->inode));
          else
            return bucket_has_entries();
          return true;
        });
    if (!read && !is_gone(read.error())) return std::unexpected(read.error());
  }
  return found;
}

}  // namespace

Result<Absence> remove_object(const Bucket& bucket, const Key& key,
                              const DeleteCondition& condition) {
  TRY(const std::optional<Node> directory, bucket.find_directory(key.parents()));
  if (!directory) return Absence::needs_sync;
  Absence absence = Absence::needs_sync;
  const auto remove = [&](const Files& files) -> Result<Void> {
    TRY(absence, remove_in(files, directory->inode, key, condition));
    return Void{};
  };
  Result<Void> outcome = condition.is_set() || key.is_directory()
                             ? bucket.files().with_lock(directory->inode, key.name(), remove)
                             : remove(bucket.files());
  if (!outcome && !is_gone(outcome.error())) return std::unexpected(outcome.error());
  return absence;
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

// The owner need not have write permission on the volume's root, or on the directories of others.
Result<Void> remove_bucket(const Bucket& bucket) {
  const Bucket own = bucket.housekeeping();
  const Files& files = own.files();
  TRY(const Leftovers leftovers, find_leftovers(own));
  TRY_VOID(abort_all_uploads(own));
  for (const Loc& file : leftovers.files) TRY_VOID(files.remove_own(file.parent, file.name));
  Result<Void> outcome = Void{};
  for (std::size_t i = leftovers.directories.size() - 1; outcome && i > 0; --i)
    outcome = own.remove_directory(leftovers.directories[i].parent, leftovers.directories[i].name);
  if (outcome) {
    const Result<Rmdir::Reply> removed =
        bucket.files().unchecked().send(Rmdir{.loc = leftovers.directories.front()});
    if (removed) return Void{};
    outcome = std::unexpected(removed.error());
  }
  if (outcome.error() == Errno::notempty || outcome.error() == Errno::exist)
    return bucket_has_entries();
  if (is_gone(outcome.error())) TRY_VOID(bucket.check_exists());
  return outcome;
}

}  // namespace ashlar::s3
