// A copy creates each entry when the walk enters it, and gives a directory its attributes when the
// walk leaves it. New entries therefore neither inherit a default ACL nor change the final times.
#include "csi/controller/tree.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <map>
#include <sstream>

#include "csi/controller/tree_walk.h"
#include "protocol/names/internal_xattrs.h"

namespace ashlar::csi {
namespace {

constexpr int copy_threads = 16, removal_threads = 4;
constexpr off_t copy_chunk_bytes = 1 << 20;

std::unexpected<Status> cannot_at(std::string_view action, const TreeEntry& entry) {
  const int error = errno;
  return cannot(action, entry.path(), error);
}

class TreeCopy {
 public:
  TreeCopy(const Volume& source, const Volume& target, Object root)
      : source_(source.get()), target_(target.get()), root_(std::move(root)) {}

  Outcome<Void> enter(TreeEntry& entry) {
    if (!entry.parent) return enter_root(entry);
    if (S_ISDIR(entry.status.st_mode)) return create(entry, nullptr);
    OpenFile file;
    TRY(const bool is_new, create_or_link(entry, file));
    if (!is_new) return Void{};
    if (file) TRY_VOID(copy_data(entry, file.get()));
    // A buffered write that reached the bricks later would change the time again.
    if (file && ::glfs_fsync(file.get(), nullptr, nullptr) != 0) return cannot_at("copy", entry);
    return copy_attributes(entry, file.get());
  }

  Outcome<Void> leave(TreeEntry& entry) const {
    if (!S_ISDIR(entry.status.st_mode)) return Void{};
    const OpenDirectory directory(::glfs_h_opendir(target_, entry.copy.get()));
    if (!directory) return cannot_at("open the copy of", entry);
    return copy_attributes(entry, directory.get());
  }

 private:
  using Gfid = std::array<unsigned char, GFAPI_HANDLE_LENGTH>;

  /// The root may have inherited ACLs from the provisioner's directory.
  Outcome<Void> enter_root(TreeEntry& entry) {
    entry.copy = std::move(root_);
    for (const char* name : {"system.posix_acl_default", "system.posix_acl_access"})
      if (::glfs_h_removexattrs(target_, entry.copy.get(), name) != 0 && errno != ENODATA &&
          errno != EOPNOTSUPP)
        return cannot_at("remove the ACL of the copy of", entry);
    return Void{};
  }

  /// Stores the descriptor of a new regular file in `file`.
  Outcome<Void> create(TreeEntry& entry, OpenFile* file) const {
    glfs_object_t* const parent = entry.parent->copy.get();
    const char* const name = entry.name.c_str();
    const mode_t type = entry.status.st_mode & S_IFMT;
    if (type == S_IFDIR) {
      entry.copy.reset(::glfs_h_mkdir(target_, parent, name, 0700, nullptr));
    } else if (type == S_IFREG) {
      glfs_fd_t* opened = nullptr;
      entry.copy.reset(
          ::glfs_h_creat_open(target_, parent, name, O_WRONLY | O_EXCL, 0600, nullptr, &opened));
      file->reset(opened);
    } else if (type == S_IFLNK) {
      std::string text(PATH_MAX + 1, '\0');
      if (::glfs_h_readlink(source_, entry.object.get(), text.data(), PATH_MAX) < 0)
        return cannot_at("read the link", entry);
      entry.copy.reset(::glfs_h_symlink(target_, parent, name, text.c_str(), nullptr));
    } else {
      entry.copy.reset(
          ::glfs_h_mknod(target_, parent, name, type | 0600, entry.status.st_rdev, nullptr));
    }
    if (!entry.copy) return cannot_at("create the copy of", entry);
    return Void{};
  }

  /// Returns false if the entry has become another name of an earlier copy.
  Outcome<bool> create_or_link(TreeEntry& entry, OpenFile& file) {
    if (entry.status.st_nlink < 2) {
      TRY_VOID(create(entry, &file));
      return true;
    }
    Gfid gfid{};
    if (::glfs_h_extract_handle(entry.object.get(), gfid.data(), gfid.size()) < 0)
      return cannot_at("identify", entry);
    const std::lock_guard lock(links_mutex_);
    Object& first = linked_[gfid];
    if (!first) {
      TRY_VOID(create(entry, &file));
      first.reset(::glfs_object_copy(entry.copy.get()));
      return true;
    }
    if (::glfs_h_link(target_, first.get(), entry.parent->copy.get(), entry.name.c_str()) != 0)
      return cannot_at("link the copy of", entry);
    return false;
  }

  Outcome<Void> copy_data(const TreeEntry& entry, glfs_fd_t* to) const {
    const off_t size = entry.status.st_size;
    if (size == 0) return Void{};
    const OpenFile from(::glfs_h_open(source_, entry.object.get(), O_RDONLY));
    if (!from) return cannot_at("open", entry);
    if (entry.status.st_blocks * 512 >= size) return copy_range(entry, from.get(), to, 0, size);
    for (off_t at = 0; at < size;) {
      const off_t data = ::glfs_lseek(from.get(), at, SEEK_DATA);
      if (data < 0 && errno == ENXIO) break;
      const off_t hole = data < 0 ? data : ::glfs_lseek(from.get(), data, SEEK_HOLE);
      if (hole < 0) return cannot_at("find the holes of", entry);
      at = hole > data ? std::min(hole, size) : size;
      TRY_VOID(copy_range(entry, from.get(), to, data, at));
    }
    if (::glfs_ftruncate(to, size, nullptr, nullptr) != 0) return cannot_at("copy", entry);
    return Void{};
  }

  static Outcome<Void> copy_range(const TreeEntry& entry, glfs_fd_t* from, glfs_fd_t* to, off_t at,
                                  off_t end) {
    std::vector<char> buffer(std::clamp<off_t>(end - at, 0, copy_chunk_bytes));
    while (at < end) {
      const auto wanted = static_cast<std::size_t>(std::min(end - at, copy_chunk_bytes));
      const ssize_t length = ::glfs_pread(from, buffer.data(), wanted, at, 0, nullptr);
      if (length == 0) errno = EIO;
      if (length <= 0) return cannot_at("read", entry);
      // After a short write, the next one reports the cause.
      const ssize_t written = ::glfs_pwrite(to, buffer.data(), length, at, 0, nullptr, nullptr);
      if (written == 0) errno = ENOSPC;
      if (written <= 0) return cannot_at("write the copy of", entry);
      at += written;
    }
    return Void{};
  }

  /// A change of the owner clears the set-user-id bit and file capabilities, so it comes first.
  /// open  the copy, if it is a regular file or a directory
  Outcome<Void> copy_attributes(TreeEntry& entry, glfs_fd_t* open) const {
    const auto set = [&](int valid) {
      return ::glfs_h_setattrs(target_, entry.copy.get(), &entry.status, valid) == 0;
    };
    if (!set(GFAPI_SET_ATTR_UID | GFAPI_SET_ATTR_GID)) return cannot_at("copy the owner of", entry);
    TRY_VOID(copy_xattrs(entry));
    const int mode = S_ISLNK(entry.status.st_mode) ? 0 : GFAPI_SET_ATTR_MODE;
    if (!set(mode | GFAPI_SET_ATTR_ATIME | GFAPI_SET_ATTR_MTIME))
      return cannot_at("copy the mode and the times of", entry);
    if (open != nullptr && ::glfs_fsync(open, nullptr, nullptr) != 0)
      return cannot_at("sync the copy of", entry);
    return Void{};
  }

  Outcome<Void> copy_xattrs(const TreeEntry& entry) const {
    std::string buffer(XATTR_SIZE_MAX, '\0');
    const auto read = [&](const char* name) {
      return ::glfs_h_getxattrs(source_, entry.object.get(), name, buffer.data(), buffer.size());
    };
    const int list_bytes = read(nullptr);
    if (list_bytes < 0) return cannot_at("list the xattrs of", entry);
    std::istringstream names(buffer.substr(0, list_bytes));
    for (std::string name; std::getline(names, name, '\0');) {
      if (is_internal_xattr(name)) continue;
      const int length = read(name.c_str());
      if (length < 0 || ::glfs_h_setxattrs(target_, entry.copy.get(), name.c_str(), buffer.data(),
                                           length, 0) != 0)
        return cannot_at("copy an xattr of", entry);
    }
    return Void{};
  }

  glfs_t* const source_;
  glfs_t* const target_;
  Object root_;
  std::mutex links_mutex_;
  std::map<Gfid, Object> linked_;  ///< The copies of the objects that have several names.
};

}  // namespace

Outcome<Void> copy_tree(const Volume& source, const std::string& from, const Volume& target,
                        const std::string& to) {
  TRY(Object root, target.find_directory(to));
  TreeCopy copy(source, target, std::move(root));
  TreeWalk walk(
      source, [&](TreeEntry& entry) { return copy.enter(entry); },
      [&](TreeEntry& entry) { return copy.leave(entry); });
  return walk.run(from, copy_threads);
}

Outcome<Void> remove_tree(const Volume& volume, const std::string& directory,
                          const std::string& name) {
  TRY(const Object top, volume.find_directory(directory));
  const auto remove = [&](TreeEntry& entry) -> Outcome<Void> {
    const int result =
        entry.parent ? ::glfs_h_unlink(volume.get(), entry.parent->object.get(), entry.name.c_str())
                     : ::glfs_h_unlink(volume.get(), top.get(), name.c_str());
    if (result != 0 && errno != ENOENT) return cannot_at("remove", entry);
    return Void{};
  };
  TreeWalk walk(volume, [](TreeEntry&) -> Outcome<Void> { return Void{}; }, remove);
  return walk.run(directory + "/" + name, removal_threads);
}

}  // namespace ashlar::csi
