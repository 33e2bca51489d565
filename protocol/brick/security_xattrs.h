// The xattrs that a brick of the user form cannot store. See docs/guide/containers.md.
#pragma once

#include <string_view>

namespace ashlar {

/// The kernel leaves the two exceptions to CAP_SETFCAP and to the security module.
constexpr bool needs_sys_admin(std::string_view xattr) {
  return xattr.starts_with("security.") && xattr != "security.capability" &&
         xattr != "security.selinux";
}

}  // namespace ashlar
