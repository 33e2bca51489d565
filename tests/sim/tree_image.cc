#include "tests/sim/tree_image.h"

#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <filesystem>
#include <vector>

#include "core/check.h"
#include "core/runtime/reached.h"
#include "core/storage/brick_xattrs.h"
#include "tests/sim/brick_directory.h"

namespace ashlar::sim {
namespace {

/// The 256 directories /.glusterfs/00 to /.glusterfs/ff always exist. Most are empty, so they are
/// neither copied nor removed.
bool is_handle_directory(std::string_view path) {
  constexpr std::string_view parent = "/.glusterfs/";
  return path.starts_with(parent) && path.size() == parent.size() + 2;
}

std::vector<std::string> entries_of(const std::string& brick, const std::string& directory) {
  std::vector<std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator(brick + directory)) {
    std::string path = entry.path().native().substr(brick.size());
    if (!is_handle_directory(path) || !has_no_directories(entry.path()))
      paths.push_back(std::move(path));
  }
  return paths;
}

void empty_directory(const std::string& brick, const std::string& directory) {
  for (const std::string& path : entries_of(brick, directory)) {
    if (path == "/.glusterfs" || is_handle_directory(path))
      empty_directory(brick, path);
    else
      std::filesystem::remove_all(brick + path);
  }
}

/// Pages of zeros become holes.
void create_file(const std::string& path, std::string_view data) {
  constexpr std::size_t page_bytes = 4096;
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  check(fd >= 0 && ::ftruncate(fd, static_cast<off_t>(data.size())) == 0, "a file is restored");
  for (std::size_t at = 0; at < data.size(); at += page_bytes) {
    const std::string_view page = data.substr(at, page_bytes);
    if (page.find_first_not_of('\0') == std::string_view::npos) continue;
    const ssize_t written = ::pwrite(fd, page.data(), page.size(), static_cast<off_t>(at));
    check(written == static_cast<ssize_t>(page.size()), "a page is restored");
  }
  ::close(fd);
}

void create_node(const std::string& path, const TreeImage::Node& node) {
  const struct stat& st = node.st;
  if (S_ISDIR(st.st_mode))
    std::filesystem::create_directory(path);
  else if (S_ISLNK(st.st_mode))
    std::filesystem::create_symlink(node.data, path);
  else if (S_ISREG(st.st_mode))
    create_file(path, node.data);
  else
    check(::mknod(path.c_str(), st.st_mode, st.st_rdev) == 0, "a special file is restored");
  check(::lchown(path.c_str(), st.st_uid, st.st_gid) == 0, "an owner is restored");
  check(S_ISLNK(st.st_mode) || ::chmod(path.c_str(), st.st_mode & 07777) == 0,
        "a mode is restored");
  for (const auto& [name, value] : stored_xattrs_of(path))
    check(node.xattrs.contains(name) || ::lremovexattr(path.c_str(), name.c_str()) == 0,
          "an xattr is removed");
  for (const auto& [name, value] : node.xattrs)
    check(::lsetxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0) == 0,
          "an xattr is restored");
}

}  // namespace

std::map<std::string, std::string> stored_xattrs_of(const std::string& path) {
  char names[2048];
  const ssize_t size = ::llistxattr(path.c_str(), names, sizeof names);
  check(size >= 0, "the xattrs of a file on a brick can be listed");
  std::map<std::string, std::string> xattrs;
  for (const char* name = names; name < names + size; name += std::strlen(name) + 1) {
    char value[1024];
    const ssize_t length = ::lgetxattr(path.c_str(), name, value, sizeof value);
    check(length >= 0, "an xattr of a file on a brick can be read");
    xattrs[name] = std::string(value, static_cast<std::size_t>(length));
  }
  return xattrs;
}

std::map<std::string, std::string> xattrs_of(const std::string& path) {
  std::map<std::string, std::string> stored = stored_xattrs_of(path), xattrs;
  if (BrickXattrs::of_served_brick().form() == XattrForm::trusted) return stored;
  constexpr std::string_view prefix = "user.t.";
  for (auto& [name, value] : stored) {
    // XFS shows ACLs under such names.
    check(!name.starts_with("trusted.") || name.starts_with("trusted.SGI_"),
          "a brick of the user form stores no trusted.* xattr");
    if (name == "user.t.gfid") reached("a gfid is stored in the user form");
    xattrs[name.starts_with(prefix) ? "trusted." + name.substr(prefix.size()) : name] =
        std::move(value);
  }
  return xattrs;
}

TreeImage TreeImage::of(const std::string& brick) {
  TreeImage image;
  for (std::vector<std::string> left = {""}; !left.empty();) {
    const std::string name = std::move(left.back()), path = brick + name;
    left.pop_back();
    struct stat st{};
    check(::lstat(path.c_str(), &st) == 0, "a name that was listed exists");
    image.names[name] = st.st_ino;
    if (image.nodes.contains(st.st_ino)) continue;
    Node& node = image.nodes[st.st_ino] = {.st = st, .xattrs = stored_xattrs_of(path)};
    if (S_ISLNK(st.st_mode)) node.data = std::filesystem::read_symlink(path);
    if (S_ISDIR(st.st_mode))
      for (std::string& entry : entries_of(brick, name)) left.push_back(std::move(entry));
  }
  return image;
}

void TreeImage::write_to(const std::string& brick) const {
  empty_directory(brick, "");
  std::map<ino_t, std::string> created;
  for (const auto& [name, ino] : names) {  // a directory sorts before its entries
    const std::string path = brick + name;
    if (const auto [first, is_new] = created.try_emplace(ino, path); is_new)
      create_node(path, nodes.at(ino));
    else
      check(::link(first->second.c_str(), path.c_str()) == 0, "a hard link is restored");
  }
  for (const auto& [ino, path] : created) {
    const std::array<timespec, 2> times = {nodes.at(ino).st.st_atim, nodes.at(ino).st.st_mtim};
    check(::utimensat(AT_FDCWD, path.c_str(), times.data(), AT_SYMLINK_NOFOLLOW) == 0,
          "times are restored");
  }
}

}  // namespace ashlar::sim
