// Copies the rights of a replaced object, without widening them.
#include "xlators/protocol/s3/store/replaced_rights.h"

#include <sys/stat.h>

#include "core/acl.h"

namespace ashlar::s3 {
namespace {

constexpr std::uint32_t owner_read_write = S_IRUSR | S_IWUSR;

/// Returns whether the file has the group of `replaced` afterwards.
Result<bool> inherit_owner(const Files& files, const Node& fresh, const Iatt& replaced) {
  std::uint32_t valid = fresh.stat.gid != replaced.gid ? setattr_valid::gid : 0;
  if (files.call().uid == 0 && fresh.stat.uid != replaced.uid) valid |= setattr_valid::uid;
  if (valid == 0) return true;
  const Result<Setattr::Reply> changed =
      files.send(Setattr{.loc = Loc::of(fresh.inode), .stbuf = replaced, .valid = valid});
  if (!changed && changed.error() != Errno::perm) return std::unexpected(changed.error());
  return changed || fresh.stat.gid == replaced.gid;
}

/// group_max  the most that the owning group may do, as three bits
Result<std::string> adapted_acl(std::string_view xattr, std::uint32_t group_max) {
  TRY(const Acl acl, Acl::parse(xattr));
  std::vector<Acl::Entry> entries = acl.entries();
  for (Acl::Entry& entry : entries) {
    if (entry.tag == Acl::user_obj) entry.perm |= owner_read_write >> 6;
    if (entry.tag == Acl::group_obj) entry.perm &= static_cast<std::uint16_t>(group_max);
  }
  return Acl(std::move(entries)).xattr();
}

}  // namespace

Result<std::optional<Node>> find_replaced(const Files& files, const InodePtr& directory,
                                          std::string_view name) {
  TRY(std::optional<Node> node, files.find(directory, name, {keys::acl_access}));
  if (node && !node->stat.is_regular()) node.reset();
  return node;
}

std::uint32_t temporary_mode(const std::optional<Node>& replaced) {
  return !replaced || (replaced->stat.mode & S_IROTH) != 0 ? 0666 : owner_read_write;
}

Result<std::uint32_t> inherit_rights(const Files& files, const Node& fresh, const Node& replaced) {
  TRY(const bool has_same_group, inherit_owner(files, fresh, replaced.stat));
  std::uint32_t mode = replaced.stat.mode & ACCESSPERMS;
  const std::uint32_t group_max = has_same_group ? S_IRWXO : mode & S_IRWXO;
  const std::string_view acl = replaced.xattrs.get_bytes(keys::acl_access).value_or("");
  if (!acl.empty()) {
    // The ACL sets the mode too, whose group bits are its mask.
    TRY(std::string adapted, adapted_acl(acl, group_max));
    TRY_VOID(files.replace_xattr(fresh.inode, keys::acl_access, std::move(adapted)));
    return mode;
  }
  if (!fresh.xattrs.get_bytes(keys::acl_access).value_or("").empty())
    TRY_VOID(files.replace_xattr(fresh.inode, keys::acl_access, ""));
  mode &= S_IRWXU | group_max << 3 | S_IRWXO;
  if ((fresh.stat.mode & ALLPERMS) != (mode | owner_read_write))
    TRY_VOID(files.send(Setattr{.loc = Loc::of(fresh.inode),
                                .stbuf = {.mode = mode | owner_read_write},
                                .valid = setattr_valid::mode}));
  return mode;
}

}  // namespace ashlar::s3
