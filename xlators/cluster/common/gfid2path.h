// Merges the gfid2path xattrs, in which a file records its names, across children.
#pragma once

#include "protocol/lookup_keys.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

/// If the lookup asks for all gfid2path xattrs, adds those of every child in `same` to `xdata`. A
/// child that missed a link or rename lacks the xattr for that name.
inline void merge_gfid2path(const Lookup& op, const Answers<Lookup>& answers, ChildSet same,
                            Dict& xdata) {
  if (!op.xdata.contains(lookup_keys::all_gfid2path)) return;
  for (const std::size_t child : same)
    for (const auto& [key, value] : (*answers[child])->xdata)
      if (key.text().starts_with(lookup_keys::gfid2path_prefix)) xdata.set(key, value);
}

}  // namespace ashlar::cluster
