// Opens what core/storage/xfs_xattrs.h needs to list the xattrs of a node.
#include "xlators/storage/posix/backend/xfs_xattr_names.h"

#include <fcntl.h>

#include <filesystem>
#include <system_error>

#include "core/storage/xfs_xattrs.h"

namespace ashlar::posix {
namespace {

/// The ioctl that lists xattrs accepts only a directory, which may be any of the file system.
Descriptor open_directory_near(const Node& opened, const struct stat& st) {
  constexpr int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  if (S_ISDIR(st.st_mode)) return Descriptor(::openat(opened.fd(), ".", flags));
  if (opened.dirfd() >= 0) return Descriptor(::openat(opened.dirfd(), ".", flags));
  std::error_code ignored;  // the open of an empty path fails too
  const std::filesystem::path path =
      std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(opened.fd()), ignored);
  return Descriptor(::open(path.parent_path().c_str(), flags));
}

}  // namespace

Result<std::vector<std::string>> xfs_xattr_names(const Node& node) {
  const auto failure = [](Errno code) {
    return fail(is_storage_error(code) ? code : Errno::toobig);
  };
  Node opened = node.borrow();
  struct stat st{};
  if (const Errno found = opened.stat(st); found != Errno::ok) return failure(found);
  if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)) return fail(Errno::toobig);
  if (const Errno found = opened.open_for_xattrs(); found != Errno::ok) return failure(found);
  const Descriptor directory = open_directory_near(opened, st);
  if (!directory) return failure(last_errno());
  Result<std::vector<std::string>> all = list_xfs_xattrs(opened.fd(), directory.get());
  if (!all) return failure(all.error().code);
  return all;
}

}  // namespace ashlar::posix
