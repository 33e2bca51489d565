// Passes the mode, ACL, group and owner of an object on to the file that replaces it.
#pragma once

#include "xlators/protocol/s3/store/files.h"

namespace ashlar::s3 {

/// Returns the regular file that has the name now, with its ACL. Suspends.
Result<std::optional<Node>> find_replaced(const Files& files, const InodePtr& directory,
                                          std::string_view name);

/// Returns the mode with which to create a file for the data of an upload. The file is private
/// unless everybody may read the object that it will replace.
std::uint32_t temporary_mode(const std::optional<Node>& replaced);

/// Gives the caller's new file `fresh` the rights of `replaced`, and returns its final mode. The
/// file's owner can still read and write it, because the upload is not complete.
///
/// The owner and the group change only as far as chown(2) permits the caller. Another group gets no
/// rights that others lack. Suspends.
Result<std::uint32_t> inherit_rights(const Files& files, const Node& fresh, const Node& replaced);

}  // namespace ashlar::s3
