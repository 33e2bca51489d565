// Rules about xattr names, and the answers to request keys in the xdata of a fop.
#pragma once

#include <string_view>

#include "core/dict.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/metadata/mdata.h"
#include "xlators/storage/posix/options.h"

/// Any thread.
namespace ashlar::posix {

/// True if the name is in a namespace that the kernel accepts: trusted, system, user or security.
bool has_namespace(std::string_view name);
/// True for the gfid and the volume-id, which xattr fops neither read nor write.
bool is_identity(std::string_view name);
bool is_gfid2path(std::string_view name);
/// True for the xattrs of geo-replication, which only gsyncd may read.
bool is_georep(std::string_view name);
/// True if a listing for the caller `pid` omits this xattr.
bool is_hidden_in_list(std::string_view name, std::int32_t pid);
/// True for keys in the xdata of a creation that must not become xattrs of the new object.
bool is_creation_key(std::string_view name);

/// The keys with which a request asks for more than an object's attributes.
struct XattrRequest {
  const Brick& brick;
  const Settings& settings;
  const Dict& keys;
};
/// Answers the keys, and may open `node` to do so. `mdata` has the current times. The caller adds
/// the counts of open fds, on the lane.
/// cost  none if no key needs the disk; else 1 syscall to list the names, 1 for each requested
///       xattr that exists, and 1 for glusterfs.content
/// errors  an xattr that cannot be read fails the request; it is never left out as if absent
Result<Dict> answer(const XattrRequest& request, Node& node, const struct stat& st,
                    const Gfid& gfid, const std::optional<Mdata>& mdata);
/// False if answer() would have nothing to read.
bool has_request_keys(const Dict& keys);

}  // namespace ashlar::posix
