// Evaluates a mode and a POSIX ACL for a caller.
#include "protocol/permissions.h"

#include <algorithm>

namespace ashlar::acl {

bool is_in_group(const Call& call, std::uint32_t gid) {
  return call.gid == gid || std::ranges::find(call.groups, gid) != call.groups.end();
}

/// The kernel ignores an ACL whose mask is empty, so named users then have the rights of others.
bool Permissions::has_extended_acl() const {
  return access && access->has_mask() && (mode & S_IRWXG) != 0;
}

bool Permissions::permits(const Call& call, std::uint32_t rights) const {
  const auto allows = [rights](std::uint32_t perm) { return (perm & rights) == rights; };
  if (call.uid == uid) return allows(mode >> 6);
  if (has_extended_acl()) {
    for (const Acl::Entry& entry : access->entries())
      if (entry.tag == Acl::user && entry.id == call.uid) return allows(entry.perm & (mode >> 3));
    return permits_group(call, rights);
  }
  return allows(is_in_group(call, gid) ? mode >> 3 : mode);
}

/// It is enough that one of the caller's groups has all the rights.
bool Permissions::permits_group(const Call& call, std::uint32_t rights) const {
  bool is_member = false;
  for (const Acl::Entry& entry : access->entries()) {
    const bool applies = (entry.tag == Acl::group_obj && is_in_group(call, gid)) ||
                         (entry.tag == Acl::group && is_in_group(call, entry.id));
    if (!applies) continue;
    if ((entry.perm & (mode >> 3) & rights) == rights) return true;
    is_member = true;
  }
  return !is_member && (mode & rights) == rights;
}

}  // namespace ashlar::acl
