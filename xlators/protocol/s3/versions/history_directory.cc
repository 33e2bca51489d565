// Names, creates and reads the directories of histories.
#include "xlators/protocol/s3/versions/history_directory.h"

#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/store/visibility.h"

namespace ashlar::s3 {
namespace {

constexpr std::string_view old_directory_name = "old";

}  // namespace

std::vector<std::string> old_path(Path directories) {
  std::vector<std::string> path{std::string(own_directory_name), std::string(old_directory_name)};
  path.insert(path.end(), directories.begin(), directories.end());
  return path;
}

std::vector<std::string> history_path(const Key& key) {
  std::vector<std::string> path = old_path(key.parents());
  path.emplace_back(own_directory_name);
  path.push_back(key.name());
  return path;
}

Result<Void> ensure_old_directory(const Bucket& bucket) {
  const Files own = bucket.files().housekeeping();
  TRY(const Node parent, ensure_settings_directory(bucket));
  TRY(const std::optional<Node> existing, own.find(parent.inode, old_directory_name));
  if (existing) return Void{};
  return ignore_error(Errno::exist,
                      own.privileged().make_directory(parent.inode, old_directory_name, 0700));
}

Version version_of(const Node& file) {
  Version version = Version::of_file(file.stat, file.xattrs.get_bytes(xattrs::metadata));
  version.has_acl = has_acl(file);
  return version;
}

Result<Void> read_history(const Files& own, const InodePtr& directory,
                          const std::function<Result<Void>(Version)>& add) {
  const auto visit = [&](DirEntry& entry) -> Result<bool> {
    std::optional<Node> node = Node{.stat = entry.stat, .xattrs = std::move(entry.dict)};
    if (!entry.stat.is_valid()) {
      TRY(node, own.find(directory, entry.name, {xattrs::metadata, keys::acl_access}));
    }
    if (!node) return true;
    std::optional<Version> version =
        Version::of_entry(entry.name, node->stat, node->xattrs.get_bytes(xattrs::metadata));
    if (!version) return true;
    version->has_acl = has_acl(*node);
    TRY_VOID(add(*std::move(version)));
    return true;
  };
  return own.read_directory(directory, {.xattrs = {xattrs::metadata, keys::acl_access}}, visit);
}

}  // namespace ashlar::s3
