// The state of the directory that a crawl is visiting, private to Rebalance.
#pragma once

#include <set>
#include <string>

#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {

struct Rebalance::Directory {
  InodePtr inode;
  Destinations::Scope scope;
  LayoutPtr layout;
  std::set<std::string> subdirectories;
  bool is_consistent = true;     ///< Every name's hashed subvolume has the data or a linkto file.
  bool is_new = false;           ///< This visit has written the layout.
  bool has_commit_hash = false;  ///< `layout` has the one that this task writes.
  bool is_synced = false;
  Mutex syncing;
};

}  // namespace ashlar::distribute
