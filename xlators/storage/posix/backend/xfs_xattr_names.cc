// Reads xattr names in batches, with the ioctls that attr_list_by_handle(3) uses.
#include "xlators/storage/posix/backend/xfs_xattr_names.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace ashlar::posix {
namespace {

// The kernel's interface. Its header belongs to xfsprogs, which the build does not need otherwise.
struct XfsHandleRequest {
  std::uint32_t fd = 0;
  void* path = nullptr;
  std::uint32_t open_flags = 0;
  void* in_handle = nullptr;
  std::uint32_t in_bytes = 0;
  void* out_handle = nullptr;
  std::uint32_t* out_bytes = nullptr;
};
struct XfsListRequest {
  XfsHandleRequest object;
  std::array<std::uint32_t, 4> cursor{};
  std::uint32_t name_space = 0;
  std::uint32_t buffer_bytes = 0;
  void* buffer = nullptr;
};
constexpr unsigned long xfs_fd_to_handle = _IOWR('X', 106, XfsHandleRequest);
constexpr unsigned long xfs_list_by_handle = _IOW('X', 122, XfsListRequest);

struct XfsNamespace {
  std::uint32_t flag;
  std::string_view prefix;
};
constexpr std::array xfs_namespaces = {XfsNamespace{0, "user."}, XfsNamespace{2, "trusted."},
                                       XfsNamespace{8, "security."}};

/// The buffer has a count, a flag for more, and the offsets of the entries. An entry is the length
/// of the value, and the name.
Errno list_xfs_namespace(int directory, XfsListRequest request, std::string_view prefix,
                         std::vector<std::string>& all) {
  std::vector<std::int32_t> buffer(16384);
  request.buffer = buffer.data();
  request.buffer_bytes = static_cast<std::uint32_t>(buffer.size() * sizeof(std::int32_t));
  do {
    if (::ioctl(directory, xfs_list_by_handle, &request) != 0) return last_errno();
    for (std::int32_t i = 0; i < buffer[0]; ++i) {
      std::string name(prefix);
      name += reinterpret_cast<const char*>(buffer.data()) + buffer[2 + i] + sizeof(std::uint32_t);
      if (name == "trusted.SGI_ACL_FILE") name = names::acl_access;
      if (name == "trusted.SGI_ACL_DEFAULT") name = names::acl_default;
      all.push_back(std::move(name));
    }
  } while (buffer[1] != 0);
  return Errno::ok;
}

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
  struct statfs file_system{};
  if (::fstatfs(opened.fd(), &file_system) != 0) return failure(last_errno());
  if (file_system.f_type != XFS_SUPER_MAGIC) return fail(Errno::toobig);
  const Descriptor directory = open_directory_near(opened, st);
  std::array<std::uint64_t, 8> handle{};
  std::uint32_t handle_bytes = 0;
  XfsHandleRequest identify{.fd = static_cast<std::uint32_t>(opened.fd()),
                            .out_handle = handle.data(),
                            .out_bytes = &handle_bytes};
  if (!directory || ::ioctl(opened.fd(), xfs_fd_to_handle, &identify) != 0)
    return failure(last_errno());
  std::vector<std::string> all;
  for (const auto& [flag, prefix] : xfs_namespaces) {
    const XfsListRequest request{.object = {.in_handle = handle.data(), .in_bytes = handle_bytes},
                                 .name_space = flag};
    const Errno listed = list_xfs_namespace(directory.get(), request, prefix, all);
    if (listed != Errno::ok) return failure(listed);
  }
  return all;
}

}  // namespace ashlar::posix
