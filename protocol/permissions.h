// The owner, mode and ACLs of an object.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>

#include "core/acl.h"
#include "core/call.h"
#include "core/iatt.h"

namespace ashlar::acl {

/// The rights, as the bits of each triple of a mode.
inline constexpr std::uint32_t read = 4, write = 2, execute = 1;

/// The attributes that decide access to an object. The rights of the owner, the mask and the rights
/// of others come from the mode, which follows chmod. The ACLs add the rest.
struct Permissions {
  std::uint32_t uid = 0, gid = 0, mode = 0;
  std::optional<Acl> access, default_acl;

  Permissions() = default;
  explicit Permissions(const Iatt& stat) { set(stat); }
  void set(const Iatt& stat) {
    uid = stat.uid;
    gid = stat.gid;
    mode = stat.mode;
  }
  bool is_as_in(const Iatt& stat) const {
    return uid == stat.uid && gid == stat.gid && mode == stat.mode;
  }
  /// True when the access ACL says more than the mode does.
  bool has_extended_acl() const;
  /// True when the caller has all of these rights.
  bool permits(const Call& call, std::uint32_t rights) const;

 private:
  bool permits_group(const Call& call, std::uint32_t rights) const;
};

/// True when `gid` is one of the caller's groups.
bool is_in_group(const Call& call, std::uint32_t gid);

}  // namespace ashlar::acl
