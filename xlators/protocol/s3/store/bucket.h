// A bucket: finds its objects, and creates and removes the directories that their keys imply.
#pragma once

#include <span>

#include "xlators/protocol/s3/model/bucket_settings.h"
#include "xlators/protocol/s3/model/metadata.h"
#include "xlators/protocol/s3/model/names.h"
#include "xlators/protocol/s3/store/files.h"

namespace ashlar::s3 {

struct Object {
  Node node;  ///< With the xattr of the tags.
  ObjectMetadata metadata;
  std::string version_id = {};  ///< Empty in a bucket that has never had versioning.
  bool is_current = true;
};

/// An object whose data stays readable even if it is replaced or deleted.
struct OpenObject : Object {
  FdPtr fd;  ///< Null for a directory, which has no data.
};

using Path = std::span<const std::string>;

/// Every path is resolved from the bucket, one component at a time, with the caller's identity. All
/// functions suspend.
class Bucket {
 public:
  Bucket(Files files, std::string name, Node node)
      : files_(std::move(files)), name_(std::move(name)), node_(std::move(node)) {}
  /// Returns the bucket without its settings; see load_settings(). errors  NoSuchBucket
  static Result<Bucket> find(const Files& files, std::string_view name,
                             std::initializer_list<KeyName> xattrs = {});

  const Files& files() const { return files_; }
  const std::string& name() const { return name_; }
  const Node& node() const { return node_; }
  const BucketSettings& settings() const { return *settings_; }
  /// Returns the same bucket for another caller.
  Bucket seen_by(Files files) const;
  Bucket housekeeping() const { return seen_by(files_.housekeeping()); }
  Bucket with_settings(std::shared_ptr<const BucketSettings> settings) const;
  /// errors  AccessDenied: the caller is neither the owner nor root. As a refusal by the modes,
  ///         the error has the errno acces.
  Result<Void> check_owner() const;
  /// Outside a bucket with object lock it is empty, even if the file is a copy of a locked one.
  ObjectLock lock_of(const Object& object) const;
  /// errors  NoSuchBucket: the bucket has been deleted since it was found
  Result<Void> check_exists() const;
  /// Looks the bucket up again. The result has no settings. errors  as check_exists
  Result<Bucket> find_again() const;

  /// Returns the directory with the xattrs `metadata` and `implicit`, if the path leads to one.
  Result<std::optional<Node>> find_directory(Path path) const;
  /// Returns the object of this key, whose directory the caller has found.
  Result<std::optional<Object>> object_in(const InodePtr& directory, const Key& key) const;
  /// The key need not be valid. errors  NoSuchKey
  Result<Object> find_object(std::string_view key) const;

  /// Creates the missing directories of the path, and runs `work` in the last one. If `work` fails
  /// with ENOENT or ESTALE because the directory has been removed, it starts again.
  /// errors  ObjectParentIsFile · NoSuchBucket
  Result<Void> in_directory(Path path,
                            const std::function<Result<Void>(const InodePtr&)>& work) const;
  /// Returns the subdirectory, which it creates as an implicit one if it is missing.
  Result<Node> ensure_directory(const InodePtr& parent, std::string_view name) const;
  /// Removes the implicit directories of the path from the bottom up, while they are empty. It only
  /// logs a failure, because no request depends on it.
  void prune(Path path) const;
  /// Removes an empty directory unless it is an object. errors  notempty, also for an object
  /// xdata  of the RMDIR
  Result<Void> remove_directory(const InodePtr& parent, std::string_view name,
                                const Dict& xdata = {}) const;
  /// As remove_directory, but the recycle bin gets no record of it.
  Result<Void> remove_own_directory(const InodePtr& parent, std::string_view name) const;

 private:
  Result<Void> try_prune(Path path) const;

  Files files_;
  std::string name_;
  Node node_;
  std::shared_ptr<const BucketSettings> settings_ = std::make_shared<const BucketSettings>();
};

/// Returns the sorted names in the volume's root that a bucket can have. Suspends.
Result<std::vector<std::string>> bucket_names(const Files& files);
/// Returns the metadata, or nothing if the node is not an object.
std::optional<ObjectMetadata> metadata_of(const Node& node);
/// Returns the metadata of the object `DIRECTORY/`, if there is one. A directory that a mount has
/// made is such an object while it has no keys below it, because S3 has no other way to show it.
/// The node needs the xattrs `metadata` and `implicit`. Suspends.
Result<std::optional<ObjectMetadata>> directory_object(const Files& files, const Node& directory);
std::unexpected<Error> key_is_directory();
/// Returns the key's components including its name.
std::vector<std::string> full_path(const Key& key);

}  // namespace ashlar::s3
