// Accounts for the space that an object's xattrs take in a list of names, and on ext4.
#include "xlators/storage/posix/metadata/xattr_room.h"

#include <sys/vfs.h>

#include <algorithm>

#include "protocol/names/internal_xattrs.h"

namespace ashlar::posix {
namespace {

/// Enough for the required xattrs of a sharded, migrating file that blames several replicas.
constexpr std::size_t xattr_reserve_bytes = 1024;

/// Of the 64 KiB that listxattr(2) returns. Each name counts with its terminating NUL. The optional
/// xattrs can always use their minimum, so that a file keeps a path when it is renamed.
constexpr std::size_t user_name_bytes_max = 60 << 10, optional_name_bytes_min = 1 << 10,
                      unreserved_name_bytes = 62 << 10;

enum class XattrClass : std::uint8_t { required, user, optional };

XattrClass class_of(std::string_view name) {
  if (name.starts_with(names::gfid2path) || name.starts_with(names::pgfid))
    return XattrClass::optional;
  if (xattr_prefixes::has_trait(name, xattr_prefixes::required)) return XattrClass::required;
  const bool is_of_stripe = name.starts_with("trusted.") && name.contains(".stripe-");
  return is_of_stripe ? XattrClass::required : XattrClass::user;
}

/// The room that an xattr takes in a block of `limit` bytes.
std::size_t room_taken(std::string_view name, std::size_t value_bytes, std::size_t limit) {
  constexpr std::size_t entry_header_bytes = 16;
  const auto padded = [](std::size_t bytes) { return (bytes + 3) / 4 * 4; };
  // The ea_inode feature stores such a value elsewhere. Without it, the kernel refuses the value.
  if (value_bytes >= limit) value_bytes = 0;
  return entry_header_bytes + padded(name.size()) + padded(value_bytes);
}

}  // namespace

std::size_t xattr_limit_of(int fd) {
  struct statfs st{};
  if (!FileSystem::of(fd).value_or(FileSystem{}).has_one_xattr_block || ::fstatfs(fd, &st) != 0)
    return 0;
  return static_cast<std::size_t>(st.f_bsize);
}

Errno check_xattr_name_room(const Node& node, std::string_view name) {
  const XattrClass wanted = class_of(name);
  if (wanted == XattrClass::required) return Errno::ok;
  const Result<std::vector<std::string>> present = node.list_xattrs_within_limit();
  if (!present && present.error() != Errno::toobig) return present.error().code;
  if (!present) {
    if (wanted == XattrClass::optional) return Errno::ok;
    const Result<bool> exists = node.has_xattr(std::string(name).c_str());
    return !exists ? exists.error().code : *exists ? Errno::ok : Errno::nospc;
  }
  if (std::ranges::find(*present, name) != present->end()) return Errno::ok;
  const auto bytes_of = [&](XattrClass counted) {
    std::size_t bytes = counted == wanted ? name.size() + 1 : 0;
    for (const std::string& other : *present)
      if (class_of(other) == counted) bytes += other.size() + 1;
    return bytes;
  };
  const std::size_t user = bytes_of(XattrClass::user), optional = bytes_of(XattrClass::optional);
  const bool fits =
      wanted == XattrClass::user
          ? user <= user_name_bytes_max && user + optional <= unreserved_name_bytes
          : optional <= optional_name_bytes_min || user + optional <= unreserved_name_bytes;
  return fits ? Errno::ok : Errno::nospc;
}

Errno check_xattr_room(const Brick& brick, const Node& node, std::string_view name,
                       std::size_t value_bytes) {
  const std::size_t limit = brick.xattr_limit();
  const XattrClass wanted = class_of(name);
  // The names in one block of ext4 can always be listed.
  if (limit == 0 || wanted == XattrClass::required) return check_xattr_name_room(node, name);
  const Result<std::vector<std::string>> present = node.list_xattrs();
  if (!present) return present.error().code;
  const std::size_t needed = room_taken(name, value_bytes, limit);
  std::size_t total = needed;
  for (const std::string& other : *present) {
    if (class_of(other) != XattrClass::user && class_of(other) != wanted) continue;
    const ssize_t bytes = node.get_xattr(other.c_str(), nullptr, 0);
    if (bytes == -ENODATA) continue;
    if (bytes < 0) return static_cast<Errno>(-bytes);
    const std::size_t taken = room_taken(other, static_cast<std::size_t>(bytes), limit);
    if (other != name)
      total += taken;
    else if (needed <= taken)
      return Errno::ok;  // a value that does not grow is accepted even on an overfull object
  }
  return total <= limit - std::min(xattr_reserve_bytes, limit / 2) ? Errno::ok : Errno::nospc;
}

bool exceeds_xattr_block(const Brick& brick, const Node& node, std::string_view name,
                         std::size_t value_bytes) {
  constexpr std::size_t block_overhead_bytes = 36;
  const std::size_t limit = brick.xattr_limit();
  if (limit == 0) return false;
  const Result<std::vector<std::string>> present = node.list_xattrs();
  if (!present) return false;  // the caller reports its ENOSPC
  std::size_t total = block_overhead_bytes + room_taken(name, value_bytes, limit);
  for (const std::string& other : *present)
    if (const ssize_t bytes = node.get_xattr(other.c_str(), nullptr, 0); bytes >= 0)
      total += room_taken(other, static_cast<std::size_t>(bytes), limit);
  return total > limit;
}

bool make_xattr_room(const Node& node, std::string_view name) {
  if (class_of(name) == XattrClass::optional) return false;
  if (xattr_limit_of(node.is_open() ? node.fd() : node.dirfd()) == 0) return false;
  Result<std::vector<std::string>> present = node.list_xattrs();
  if (!present) return false;  // the caller reports its ENOSPC
  std::erase_if(*present,
                [](const std::string& other) { return class_of(other) != XattrClass::optional; });
  if (present->empty()) return false;
  // This order removes a gfid2path last, so that `heal info` can show a path as long as possible.
  const Errno removed = node.remove_xattr(std::ranges::max(*present).c_str());
  return removed == Errno::ok || removed == Errno::nodata;
}

}  // namespace ashlar::posix
