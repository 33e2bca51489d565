// Reads the names page by page with XFS_IOC_ATTRLIST_BY_HANDLE; see attr_list_by_handle(3).
#include "core/storage/xfs_xattrs.h"

#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace ashlar {
namespace {

// The arguments of the two ioctls, whose header is not among those of the kernel's user API.
struct XfsHandleRequest {
  std::uint32_t fd = 0;
  void* path = nullptr;
  std::uint32_t open_flags = 0;
  void* handle = nullptr;
  std::uint32_t handle_bytes = 0;
  void* new_handle = nullptr;
  std::uint32_t* new_handle_bytes = nullptr;
};
struct XfsListRequest {
  XfsHandleRequest object;
  std::array<std::uint32_t, 4> cursor = {};
  std::uint32_t name_space = 0;
  std::uint32_t page_bytes = 0;
  void* page = nullptr;
};
constexpr unsigned long xfs_fd_to_handle = _IOWR('X', 106, XfsHandleRequest);
constexpr unsigned long xfs_list_by_handle = _IOW('X', 122, XfsListRequest);

/// XFS stores the ACLs under names of its own.
std::string portable_xattr_name(std::string name) {
  if (name == "trusted.SGI_ACL_FILE") return "system.posix_acl_access";
  if (name == "trusted.SGI_ACL_DEFAULT") return "system.posix_acl_default";
  return name;
}

}  // namespace

Result<std::vector<std::string>> list_xfs_xattrs(int fd, int directory) {
  struct statfs disk{};
  if (::fstatfs(fd, &disk) != 0) return fail(last_errno());
  if (disk.f_type != XFS_SUPER_MAGIC) return fail(Errno::opnotsupp);
  std::array<std::uint64_t, 16> handle = {};
  std::uint32_t handle_bytes = 0;
  XfsHandleRequest naming{.fd = static_cast<std::uint32_t>(fd),
                          .new_handle = handle.data(),
                          .new_handle_bytes = &handle_bytes};
  if (::ioctl(fd, xfs_fd_to_handle, &naming) != 0) return fail(last_errno());
  constexpr std::pair<std::uint32_t, std::string_view> name_spaces[] = {
      {2, "trusted."}, {8, "security."}, {0, "user."}};
  // A page has the number of entries, a flag for further pages, and the offset of each entry. An
  // entry has the length of the value, and then the name.
  constexpr std::uint32_t page_bytes = 65536;
  std::vector<std::uint32_t> page(page_bytes / sizeof(std::uint32_t));
  const auto* const text = reinterpret_cast<const char*>(page.data());
  std::vector<std::string> names;
  for (const auto& [name_space, prefix] : name_spaces) {
    XfsListRequest request{.object = {.handle = handle.data(), .handle_bytes = handle_bytes},
                           .name_space = name_space,
                           .page_bytes = page_bytes,
                           .page = page.data()};
    do {
      if (::ioctl(directory, xfs_list_by_handle, &request) != 0) return fail(last_errno());
      for (std::size_t i = 0; i < page[0]; ++i)
        names.push_back(portable_xattr_name(
            std::string(prefix).append(text + page[2 + i] + sizeof(std::uint32_t))));
    } while (page[1] != 0);
  }
  return names;
}

}  // namespace ashlar
