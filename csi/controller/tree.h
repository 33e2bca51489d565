// Copies and removes directory trees through libgfapi. Both work on handles, so they never follow a
// symbolic link, whatever a pod does meanwhile. Both block.
#pragma once

#include <string>

#include "csi/volume.h"

namespace ashlar::csi {

/// Copies the directory `from` into the empty directory `to`, 16 entries at a time. The copy keeps
/// owners, modes, times, xattrs, ACLs, hard links, holes and special files, and is durable when the
/// function returns. The source must not change meanwhile.
Outcome<Void> copy_tree(const Volume& source, const std::string& from, const Volume& target,
                        const std::string& to);

/// Removes the entry `name` of `directory` with everything below it.
Outcome<Void> remove_tree(const Volume& volume, const std::string& directory,
                          const std::string& name);

}  // namespace ashlar::csi
