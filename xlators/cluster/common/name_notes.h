#pragma once

#include "protocol/lookup_keys.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

/// A file notes its names, but a copy that missed one does not. Who asks for all gets those of any copy.
inline void add_noted_names(const Lookup& op, const Answers<Lookup>& answers, ChildSet same,
                            Dict& xdata) {
  if (!op.xdata.contains(lookup_keys::all_gfid2path)) return;
  for (const std::size_t child : same)
    for (const auto& [key, value] : (*answers[child])->xdata)
      if (key.text().starts_with(lookup_keys::gfid2path_prefix)) xdata.set(key, value);
}

}  // namespace ashlar::cluster
