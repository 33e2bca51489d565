// The state of a directory that a crawl is visiting, private to Rebalance.
#pragma once

#include <map>
#include <set>
#include <string>

#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {

struct Rebalance::Directory {
  explicit Directory(Unvisited found) : origin(std::move(found)), inode(origin.name.inode) {}

  bool is_listed_again() const { return !defers_linked_files && !deferred.empty(); }

  const Unvisited origin;
  InodePtr inode;
  Destinations::Scope scope;
  Result<Void> outcome;
  LayoutPtr layout;
  std::map<std::string, Gfid> subdirectories;  ///< A gfid is null if it was not listed.
  bool is_passed_through = false;              ///< It was visited before the task resumed.
  bool is_skipped = false;                     ///< Its files are not listed.
  bool is_prepared = false;                    ///< `layout` is the one for its files.
  bool is_consistent = true;     ///< Every name's hashed subvolume has the data or a linkto file.
  bool is_new = false;           ///< This visit has written the layout.
  bool has_commit_hash = false;  ///< `layout` has the one that this task writes.
  bool is_complete = false;      ///< It may get the commit hash once it is synced.
  bool is_synced = false;
  bool is_committed = false;             ///< A sync of the whole batch has followed its listing.
  std::uint64_t connection_changes = 0;  ///< Context::connection_changes when the visit began.
  Mutex syncing;
  /// While this is set, the files with hard links that are to migrate go to `deferred`. A second
  /// listing then considers only those.
  bool defers_linked_files = false;
  std::set<std::string> deferred;
  std::map<Child, Range> own_ranges;  ///< In a job: as its subvolumes had them.
  Mutex preparing;
  Nursery migrations;
};

}  // namespace ashlar::distribute
