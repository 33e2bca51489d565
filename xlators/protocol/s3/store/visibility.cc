// Asks the bricks for a caller's permissions wherever the mode does not settle them.
#include "xlators/protocol/s3/store/visibility.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/acl.h"
#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {
namespace {

Result<bool> lets_others_read(std::string_view default_acl) {
  if (default_acl.empty()) return true;
  TRY(const Acl acl, Acl::parse(default_acl));
  return std::ranges::any_of(acl.entries(), [](const Acl::Entry& entry) {
    return entry.tag == Acl::other && (entry.perm & R_OK) != 0;
  });
}

}  // namespace

bool has_acl(const Node& node) {
  return !node.xattrs.get_bytes(keys::acl_access).value_or("").empty();
}

bool is_surely_readable(const Files& files, const Node& node) {
  return is_surely_readable(files, node.stat, has_acl(node));
}

// Root gets no shortcut, because the bricks may squash it.
bool is_surely_readable(const Files& files, const Iatt& stat, bool with_acl) {
  constexpr std::uint32_t everybody = S_IRUSR | S_IRGRP | S_IROTH;
  const std::uint32_t uid = files.call().uid;
  if (uid != 0 && uid == stat.uid) return (stat.mode & S_IRUSR) != 0;
  return (stat.mode & everybody) == everybody && !with_acl;
}

Result<std::optional<ObjectMetadata>> visible_metadata(const Files& files, const Node& node) {
  if (!node.stat.is_regular() || is_surely_readable(files, node)) return metadata_of(node);
  TRY(const bool is_readable, files.permits(node.inode, R_OK));
  return is_readable ? metadata_of(node) : ObjectMetadata::of(node.stat, std::nullopt);
}

Result<bool> ListableKeys::contains(std::string_view key) {
  const Result<Key> parsed = Key::parse(key);
  if (!parsed) return false;
  const Files& files = bucket_.files();
  InodePtr directory = bucket_.node().inode;
  std::string path;
  for (const std::string& name : parsed->parents()) {
    path += name + '/';
    const auto [known, is_new] = directories_.try_emplace(path);
    if (is_new) {
      const Result<std::optional<Node>> node = files.find(directory, name);
      if (!node && node.error() != Errno::acces) return std::unexpected(node.error());
      if (!node || !*node) return false;
      TRY(const bool is_listable, files.permits((*node)->inode, R_OK));
      if (is_listable) known->second = (*node)->inode;
    }
    directory = known->second;
    if (!directory) return false;
  }
  return true;
}

Result<bool> may_read_after_upload(const Bucket& bucket, const Key& key) {
  const Files& files = bucket.files();
  Node current = bucket.node();
  for (const std::string& name : full_path(key)) {
    if (!current.stat.is_dir()) return false;
    Result<std::optional<Node>> node = files.find(current.inode, name, {keys::acl_default});
    if (!node && node.error() == Errno::acces) return false;
    if (!node) return std::unexpected(node.error());
    if (!*node) return lets_others_read(current.xattrs.get_bytes(keys::acl_default).value_or(""));
    current = **std::move(node);
  }
  // An upload keeps the permissions of the object that it replaces.
  return files.permits(current.inode, R_OK);
}

}  // namespace ashlar::s3
