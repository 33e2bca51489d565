// Compares the listings of a directory on the bricks of a replica set.
#include "glusterfsd/admin/name_conflicts.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "core/text/name_text.h"
#include "glusterfsd/admin/heal_index.h"
#include "protocol/fops/file_client.h"

namespace ashlar {
namespace {

struct ListedCopy {
  const Xlator* leaf;
  Iatt stat;
};

std::string brick_of(const Xlator& leaf) {
  const GraphSpec& spec = leaf.graph().spec();
  const OptionMap& options = std::ranges::find(spec, leaf.name(), &XlatorSpec::name)->options;
  const auto host = options.find("remote-host"), path = options.find("remote-subvolume");
  if (host == options.end() || path == options.end()) return leaf.name();
  return host->second + ':' + path->second;
}

std::string describe_copies(const std::string& path, const ListedCopy& first,
                            const ListedCopy& second) {
  const std::string start =
      fmt::format("{} is a different object on {} and on {}", name_text::to_unicode(path),
                  brick_of(*first.leaf), brick_of(*second.leaf));
  for (const ListedCopy* copy : {&first, &second})
    if (copy->stat.gfid.is_null())
      return fmt::format("{}. It has no gfid on {}: move it out of that brick, and run heal", start,
                         brick_of(*copy->leaf));
  if (first.stat.type() == second.stat.type()) return start + ". Run this command for that path";
  return start +
         ", and their types differ. Move the unwanted one out of its brick, delete its "
         "link in .glusterfs, and run heal";
}

}  // namespace

Result<std::string> describe_name_conflict(Xlator& group, const InodePtr& directory,
                                           const std::string& path) {
  std::map<std::string, ListedCopy> seen;
  std::string conflict;
  for (Xlator* leaf : group.children()) {
    const FileClient brick(*leaf, heal_tool_call());
    TRY_VOID(brick.read_directory(directory, Readdirp{.size = listing_bytes}, [&](DirEntry& entry) {
      const ListedCopy copy{leaf, entry.stat};
      const ListedCopy& other = seen.try_emplace(entry.name, copy).first->second;
      if (other.stat.gfid == copy.stat.gfid) return true;
      conflict = describe_copies(path + (path.ends_with('/') ? "" : "/") + entry.name, other, copy);
      return false;
    }));
    if (!conflict.empty()) break;
  }
  return conflict;
}

}  // namespace ashlar
