// Resolves keys, and keeps implicit directories in step with the objects in them.
#include "xlators/protocol/s3/store/bucket.h"

#include <fmt/core.h>

#include <set>

#include "core/text/name_text.h"
#include "protocol/s3/bucket_name.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// How often a request starts again when other clients remove what it has just found.
constexpr int restarts_max = 50;

std::unexpected<Error> bucket_not_found() {
  return refuse(codes::no_such_bucket, "The specified bucket does not exist.");
}

Result<bool> is_empty_directory(const Files& files, const InodePtr& directory) {
  bool is_empty = true;
  TRY_VOID(files.housekeeping().read_directory(directory, {.batch_bytes = 2048},
                                               [&](DirEntry&) { return is_empty = false; }));
  return is_empty;
}

}  // namespace

Result<std::vector<std::string>> bucket_names(const Files& files) {
  std::set<std::string> names;
  TRY_VOID(files.housekeeping().read_directory(files.inodes().root(), {.is_plain = true},
                                               [&](DirEntry& entry) {
                                                 if (is_bucket_name(entry.name))
                                                   names.insert(std::move(entry.name));
                                                 return true;
                                               }));
  return std::vector(names.begin(), names.end());
}

std::optional<ObjectMetadata> metadata_of(const Node& node) {
  return ObjectMetadata::of(node.stat, node.xattrs.get_bytes(xattrs::metadata));
}

Result<std::optional<ObjectMetadata>> directory_object(const Files& files, const Node& directory) {
  std::optional<ObjectMetadata> stored = metadata_of(directory);
  if (stored || directory.xattrs.contains(xattrs::implicit)) return stored;
  bool has_keys = false;
  const Result<Void> read =
      files.read_directory(directory.inode, {.batch_bytes = 2048}, [&](DirEntry& entry) {
        const bool is_listed =
            !entry.stat.is_valid() || entry.stat.is_dir() || entry.stat.is_regular();
        has_keys = is_listed && is_key_component(entry.name);
        return !has_keys;
      });
  if (!read && !is_gone(read.error()) && read.error() != Errno::acces)
    return std::unexpected(read.error());
  if (!read || has_keys) return std::nullopt;
  return ObjectMetadata{.mtime = directory.stat.mtime,
                        .etag = to_hex(digest_of(Algorithm::md5, ""))};
}

std::unexpected<Error> key_is_directory() {
  return refuse(codes::existing_object_is_directory,
                "The key names a directory. Delete the objects below it, or choose another key.");
}

std::vector<std::string> full_path(const Key& key) {
  std::vector<std::string> path = key.parents();
  path.push_back(key.name());
  return path;
}

Result<Bucket> Bucket::find(const Files& files, std::string_view name,
                            std::initializer_list<KeyName> xattrs) {
  if (!is_bucket_name(name)) return bucket_not_found();
  std::vector<KeyName> wanted(xattrs);
  wanted.push_back(xattrs::configured);
  TRY(std::optional<Node> node, files.find(files.inodes().root(), name, wanted));
  if (!node || !node->stat.is_dir()) return bucket_not_found();
  return Bucket(files, std::string(name), *std::move(node));
}

Bucket Bucket::seen_by(Files files) const {
  Bucket other = *this;
  other.files_ = std::move(files);
  return other;
}

Bucket Bucket::with_settings(std::shared_ptr<const BucketSettings> settings) const {
  Bucket other = *this;
  other.settings_ = std::move(settings);
  return other;
}

Result<Void> Bucket::check_owner() const {
  if (files_.call().uid == 0 || files_.call().uid == node_.stat.uid) return Void{};
  Error error = refuse(codes::access_denied, "Only the bucket's owner may do this.").error();
  error.code = Errno::acces;
  return std::unexpected(std::move(error));
}

ObjectLock Bucket::lock_of(const Object& object) const {
  if (!settings_->has_object_lock) return {};
  return ObjectLock::from_xattr(object.node.xattrs.get_bytes(xattrs::lock));
}

Result<Void> Bucket::check_exists() const {
  TRY_VOID(find_again());
  return Void{};
}

Result<Bucket> Bucket::find_again() const {
  TRY(Bucket current, find(files_, name_));
  if (current.node_.inode != node_.inode) return bucket_not_found();
  return current;
}

Result<std::optional<Node>> Bucket::find_directory(Path path) const {
  std::optional<Node> node = node_;
  for (const std::string& name : path) {
    TRY(node, files_.find(node->inode, name, {xattrs::metadata, xattrs::implicit}));
    if (!node || !node->stat.is_dir()) return std::nullopt;
  }
  return node;
}

Result<std::optional<Object>> Bucket::object_in(const InodePtr& directory, const Key& key) const {
  std::vector<KeyName> wanted{xattrs::metadata, xattrs::tags, xattrs::implicit};
  if (settings_->has_object_lock) wanted.push_back(xattrs::lock);
  TRY(std::optional<Node> node, files_.find(directory, key.name(), wanted));
  if (!node || node->stat.is_dir() != key.is_directory()) return std::nullopt;
  TRY(std::optional<ObjectMetadata> metadata,
      key.is_directory() ? directory_object(files_, *node) : metadata_of(*node));
  if (!metadata) return std::nullopt;
  Object object{*std::move(node), *std::move(metadata)};
  if (settings_->has_versions())
    object.version_id =
        current_version_id(object.node.stat, object.node.xattrs.get_bytes(xattrs::metadata));
  return object;
}

Result<Object> Bucket::find_object(std::string_view text) const {
  const Result<Key> key = Key::parse(text);
  if (!key) return key_not_found();
  TRY(const std::optional<Node> directory, find_directory(key->parents()));
  if (!directory) return key_not_found();
  TRY(std::optional<Object> object, object_in(directory->inode, *key));
  if (!object) return key_not_found();
  return *std::move(object);
}

Result<Node> Bucket::ensure_directory(const InodePtr& parent, std::string_view name) const {
  TRY(std::optional<Node> node, files_.find(parent, name));
  if (!node) {
    Dict mark;
    mark.set_bytes(xattrs::implicit, "1");
    Result<Node> made = files_.make_directory(parent, name, 0777, std::move(mark));
    if (made || made.error() != Errno::exist) return made;
    TRY(node, files_.find(parent, name));
    if (!node) return fail(Errno::noent, "s3");
  }
  if (node->stat.is_dir()) return *std::move(node);
  return refuse(
      codes::object_parent_is_file,
      fmt::format("The key lies below '{}', which is not a directory. Delete that object, "
                  "or choose another key.",
                  name));
}

Result<Void> Bucket::in_directory(Path path,
                                  const std::function<Result<Void>(const InodePtr&)>& work) const {
  const auto attempt = [&]() -> Result<Void> {
    Node directory = node_;
    for (const std::string& name : path) {
      TRY(directory, ensure_directory(directory.inode, name));
    }
    const Result<Void> synced = files_.sync_path_once(directory.inode);
    if (!synced) {
      // The sync also fails, with EIO, while another client is removing the directory.
      TRY(const std::optional<Node> current, find_directory(path));
      return current && current->inode == directory.inode ? synced : fail(Errno::stale, "s3");
    }
    return work(directory.inode);
  };
  for (int restarts = 0;; ++restarts) {
    Result<Void> outcome = attempt();
    if (outcome || !is_gone(outcome.error()) || restarts == restarts_max) return outcome;
    TRY_VOID(check_exists());
    this_fiber::sleep_for(std::chrono::milliseconds(restarts));
  }
}

// The lock keeps a PUT from making the directory an object between the lookup and the removal.
Result<Void> Bucket::remove_directory(const InodePtr& parent, std::string_view name,
                                      const Dict& xdata) const {
  Result<Void> outcome = files_.with_lock(parent, name, [&](const Files& locked) -> Result<Void> {
    TRY(const std::optional<Node> node, locked.find(parent, name, {xattrs::metadata}));
    if (!node) return Void{};
    if (!node->stat.is_dir() || metadata_of(*node)) return fail(Errno::notempty, "s3");
    TRY_VOID(locked.send(Rmdir{.loc = Loc::of(parent, name, node->inode), .xdata = xdata}));
    return Void{};
  });
  if (!outcome && is_gone(outcome.error())) return Void{};
  if (!outcome && outcome.error() == Errno::exist) return fail(Errno::notempty, "s3");
  return outcome;
}

Result<Void> Bucket::remove_own_directory(const InodePtr& parent, std::string_view name) const {
  Dict xdata;
  xdata.set_int(recycle::bypass_key, 1);
  return remove_directory(parent, name, xdata);
}

Result<Void> Bucket::try_prune(Path path) const {
  std::vector<Node> chain{node_};
  for (const std::string& name : path) {
    TRY(std::optional<Node> node,
        files_.find(chain.back().inode, name, {xattrs::metadata, xattrs::implicit}));
    if (!node) break;
    if (!node->stat.is_dir()) return Void{};
    chain.push_back(*std::move(node));
  }
  for (std::size_t depth = chain.size() - 1; depth > 0; --depth) {
    const Node& directory = chain[depth];
    if (!directory.xattrs.contains(xattrs::implicit) || metadata_of(directory)) break;
    // An rmdir that fails costs distribute far more than this listing.
    TRY(const auto is_empty, unless_gone(is_empty_directory(files_, directory.inode)));
    if (!is_empty.value_or(true)) break;
    const InodePtr& parent = chain[depth - 1].inode;
    const bool bypasses_bin = path.front() == own_directory_name || settings_->has_object_lock;
    TRY_VOID(bypasses_bin ? remove_own_directory(parent, path[depth - 1])
                          : remove_directory(parent, path[depth - 1]));
  }
  return Void{};
}

void Bucket::prune(Path path) const {
  const Shield shield;
  const Result<Void> pruned = try_prune(path);
  if (pruned || pruned.error() == Errno::notempty ||
      code_of(pruned.error()) == codes::access_denied)
    return;
  files_.log().warning("cannot remove the empty directories of {} in the bucket {}: {}",
                       name_text::for_terminal(path.back()), name_, describe(pruned.error()));
}

}  // namespace ashlar::s3
