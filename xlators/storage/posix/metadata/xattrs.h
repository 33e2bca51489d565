#pragma once

#include <string_view>

#include "core/dict.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/metadata/mdata.h"
#include "xlators/storage/posix/options.h"

/// Rules about xattr names, and answers to requests for xattrs. Any thread.
namespace ashlar::posix {

/// trusted., system., user. or security.: a name that the kernel takes.
bool has_namespace(std::string_view name);
/// gfid and volume-id: nobody reads or writes them through xattr operations.
bool is_identity(std::string_view name);
bool is_gfid2path(std::string_view name);
/// Geo-replication's marks, which only gsyncd sees (`spec/brick.md` §13.2).
bool is_georep(std::string_view name);
/// Left out of a listing for this caller (`spec/brick.md` §13.5).
bool is_hidden_in_list(std::string_view name, std::int32_t pid);
/// Keys in the xdata of a creation that are no xattrs of the new object (`spec/brick.md` §9.12).
bool is_creation_key(std::string_view name);

/// What a request may ask about an object beside its attributes (`spec/brick.md` §10.4).
struct XattrRequest {
  const Brick& brick;
  const Settings& settings;
  const Dict& keys;
};
/// The answers. `node` may be opened for it. `mdata`: the times as they are now.
/// Counts of open fds are the lane's to add.
/// cost  none for keys that need none; else 1 syscall to list the names and 1 for each that is
/// asked
///       for and there; glusterfs.content 1 more
/// errors  an xattr that cannot be read fails the request; it is never left out as if absent
Result<Dict> answer(const XattrRequest& request, Node& node, const struct stat& st,
                    const Gfid& gfid, const std::optional<Mdata>& mdata);
/// False when answer() would do nothing but spend time.
bool has_questions(const Dict& keys);

}  // namespace ashlar::posix
