#pragma once

#include "xlators/storage/posix/backend/backend.h"

/// POSIX ACLs as text: "user::rwx,user:1000:r--,group::r-x,mask::r-x,other::r--", numeric ids.
namespace ashlar::posix {

/// errors  inval: no ACL xattr of version 2
Result<std::string> acl_to_text(std::string_view disk);
/// Takes long and short tags (user, u, …), permissions as letters or a digit, entries separated by
/// commas or newlines. errors  inval, with the entry that is none
Result<std::string> acl_from_text(std::string_view text);
/// The ACL of the object; one made of the mode when it has none. cost  1 to 2 syscalls
/// errors  nodata: no default ACL · opnotsupp
Result<std::string> read_acl_text(const Node& node, bool is_default);

}  // namespace ashlar::posix
