// Decides which of a series of deletions a restore undoes. See docs/guide/recycle-bin.md.
//
// Programs delete files on purpose: SQLite commits by deleting its journal, and rolls back if it
// finds that journal again. A restore must not change what another file means in this way.
#pragma once

#include <string>
#include <vector>

#include "client/recycle/contents.h"
#include "client/recycle/restore.h"

namespace ashlar::recycle {

struct Selection {
  std::vector<const Item*> chosen;
  /// The deletions of other processes. Each path is listed once, and only if it is not chosen.
  std::vector<const Item*> others;
  /// The others were made before the deletion of the tree began, so they were no part of it.
  bool is_whole = true;
};

/// Chooses what one process has deleted in each directory: the process that has removed the
/// directory, or else the last one. What the user has named is always chosen.
/// series  the oldest first
Selection select_deletions(const Directory& mount, const Contents& contents,
                           const std::vector<const Item*>& series, const std::string& top);

/// Whether an item that the user has not named would return to a directory in which files are in
/// use. Only the user can tell whether it belongs there.
bool joins_surviving_files(const Directory& mount, const Contents& contents,
                           const std::vector<const Item*>& chosen, const Restore::Plan& plan);

}  // namespace ashlar::recycle
