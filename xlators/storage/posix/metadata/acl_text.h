// Conversion of POSIX ACLs to and from text, for the virtual xattrs glusterfs.posix.*acl.
#pragma once

#include "xlators/storage/posix/backend/backend.h"

/// The text form uses numeric ids: "user::rwx,user:1000:r--,group::r-x,mask::r-x,other::r--".
namespace ashlar::posix {

/// errors  inval: `disk` is not an ACL xattr of version 2
Result<std::string> acl_to_text(std::string_view disk);
/// Accepts long and short tags (user, u, …) and permissions as letters or as a digit. Entries are
/// separated by commas or newlines.
/// errors  inval, quoting the malformed entry
Result<std::string> acl_from_text(std::string_view text);
/// Returns the object's ACL. Without an access ACL, returns the equivalent of the mode.
/// cost  1 to 2 syscalls
/// errors  nodata: no default ACL · opnotsupp
Result<std::string> read_acl_text(const Node& node, bool is_default);

}  // namespace ashlar::posix
