// The kernel's permission rules, as functions of a caller and an object. They do not know about
// exempt callers such as root, but they honor the flags of protocol/caller_flags.h.
//
// Each check returns Errno::ok, or the error that the kernel returns on a local file system.
#pragma once

#include <string_view>

#include "core/dict.h"
#include "protocol/permissions.h"

namespace ashlar::acl {

/// True for the names of the access ACL, in binary or text form.
bool is_access_acl(std::string_view name);
/// True for the names of the access ACL and the default ACL.
bool is_acl(std::string_view name);

/// Checks that the caller has all of `rights`.
Errno check_rights(const Call& call, const Permissions& object, std::uint32_t rights);
Errno check_open(const Call& call, const Permissions& file, std::int32_t flags);
/// True when the sticky bit of `directory` lets the caller remove its own objects only.
bool removes_only_own(const Call& call, const Permissions& directory);
/// Checks the source of a hard link, as with fs.protected_hardlinks = 1.
Errno check_link_source(const Call& call, const Permissions& file);
Errno check_mknod(const Call& call, std::uint32_t mode, std::uint64_t device);
/// Returns `mode` without the set-ID bits that the caller cannot give to a new object.
std::uint32_t mode_of_new(const Call& call, const Permissions& parent, std::uint32_t mode,
                          bool is_directory);

/// Checks a SETATTR, and changes `stat` and `valid` where the kernel would clear set-group-ID.
/// now  the current time on the client
Errno check_setattr(const Call& call, const Permissions& object, FileTime now, Iatt& stat,
                    std::uint32_t& valid);
/// True when the caller's change of the access ACL clears the object's set-group-ID bit.
bool acl_clears_setgid(const Call& call, const Permissions& object);

/// How a request reaches the object whose extended attribute it reads or changes.
enum class Handle : std::uint8_t { none, read_only, writable };
enum class XattrUse : std::uint8_t { get, set, remove };
Errno check_xattr(const Call& call, const Permissions& object, std::string_view name, XattrUse use,
                  Handle handle);
/// A listing needs no permission, but the protocol returns the values with the names. Removes the
/// names that the caller may not see, and empties the values that it may not read.
void filter_xattrs(const Call& call, const Permissions& object, Dict& listing);

}  // namespace ashlar::acl
