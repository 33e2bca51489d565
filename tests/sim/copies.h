#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/gfid.h"

namespace ashlar::sim {

/// One object as it lies on a brick.
struct Copy {
  bool is_dir = false, is_regular = false;
  bool is_complete_target = false;  ///< Of a migration that has not ended.
  std::size_t links = 0;            ///< Of a file.
  std::uint64_t sharded_bytes = 0;  ///< The size of a file that has shards.
  std::string gfid;
  std::string linkto;  ///< Where a linkto file points; empty for all else.
  std::string layout;  ///< A directory's range of names, as distribute has it.
  std::string looks;   ///< All that the bricks of a group have in common.
  std::string data;    ///< A file's; an arbiter has none.

  bool is_file() const { return !is_dir && linkto.empty(); }
};
/// By path; the root is "".
using Copies = std::map<std::string, Copy>;

/// Nothing if it has none yet.
std::optional<Gfid> gfid_of(const Copy& copy);
Copies copies_on(const std::string& brick);
/// Removes from `looks` the gfid2path xattrs of names that the object does not have on this brick.
/// A power loss within a link, rename or unlink leaves them (docs/internals/brick-xattrs.md).
void drop_surplus_back_references(Copies& copies);
/// Gfids that have a handle.
std::set<std::string> handles_on(const std::string& brick);
/// What the brick's index says is to be healed.
std::vector<std::string> index_of(const std::string& brick);

}  // namespace ashlar::sim
