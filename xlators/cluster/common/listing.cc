// Reads a complete directory, or a directory's location, from one child.
#include "xlators/cluster/common/listing.h"

#include <fcntl.h>

#include <algorithm>

namespace ashlar::cluster {

Result<std::vector<DirEntry>> entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                         std::size_t child, const Dict& xdata) {
  constexpr std::uint32_t bytes = 131072;
  std::vector<DirEntry> entries;
  Xlator& xlator = *group[child].xlator;
  Opendir open{.loc = Loc::of(directory)};
  TRY(const Opendir::Reply opened, xlator.fop(call, open));
  std::uint64_t offset = 0;
  for (bool at_end = false; !at_end;) {
    Readdir op{.fd = opened.fd, .offset = offset, .size = bytes, .xdata = xdata};
    TRY(Readdir::Reply reply, xlator.fop(call, op));
    at_end = reply.at_end || reply.entries.empty();
    for (DirEntry& entry : reply.entries) {
      offset = entry.d_off;
      if (entry.name != "." && entry.name != "..") entries.push_back(std::move(entry));
    }
  }
  return entries;
}

Result<std::vector<std::string>> names_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                          std::size_t child) {
  TRY(std::vector<DirEntry> entries, entries_on(group, call, directory, child, {}));
  std::vector<std::string> names;
  names.reserve(entries.size());
  for (DirEntry& entry : entries) names.push_back(std::move(entry.name));
  // Each file system has its own order, and heal must not depend on it.
  std::ranges::sort(names);
  return names;
}

Result<Loc> location_of_directory(ChildGroup& group, Call& call, std::size_t child,
                                  const InodePtr& directory) {
  constexpr KeyName ancestry{"glusterfs.ancestry.dentry"};
  Readdirp ask{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = 65536};
  ask.xdata.set_int(ancestry, 1);
  TRY(const Readdirp::Reply way, group.wind(child, call, ask));
  // The entries lead from the root to the directory itself.
  const std::vector<DirEntry>& steps = way.entries;
  if (steps.size() < 2 || steps.back().stat.gfid != directory->gfid())
    return group.raise(Errno::noent);
  return Loc::of(group.inodes().intern(steps[steps.size() - 2].stat), steps.back().name, directory);
}

bool is_private(const Inode& directory, std::string_view entry) {
  return directory.is_root() &&
         (entry == ".glusterfs" || entry == ".landfill" || entry.starts_with(anonymous_prefix));
}

}  // namespace ashlar::cluster
