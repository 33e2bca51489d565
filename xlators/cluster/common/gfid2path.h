// Merges the gfid2path xattrs, in which a file records its names, across children.
#pragma once

#include <algorithm>

#include "protocol/keys.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

/// If the lookup asks for all gfid2path xattrs, adds those of every child in `same` to `xdata`. A
/// child that missed a link or rename lacks the xattr for that name. The highest link count on any
/// child is added as keys::response_link_count.
inline void merge_gfid2path(const Lookup& op, const Answers<Lookup>& answers, ChildSet same,
                            Dict& xdata) {
  if (!op.xdata.contains(lookup_keys::all_gfid2path)) return;
  std::uint32_t most_links = 0;
  for (const std::size_t child : same) {
    most_links = std::max(most_links, (*answers[child])->stat.nlink);
    for (const auto& [key, value] : (*answers[child])->xdata)
      if (key.text().starts_with(lookup_keys::gfid2path_prefix)) xdata.set(key, value);
  }
  xdata.set_uint(ashlar::keys::response_link_count, most_links);
}

}  // namespace ashlar::cluster
