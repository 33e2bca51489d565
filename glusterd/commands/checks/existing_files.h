// Decides whether a volume can take in the files that the directories of its new bricks contain,
// and whether its own files permit a change of options. See docs/guide/bricks.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/services/bricks.h"

namespace ashlar::glusterd {

/// What a command must do so that the files become part of the volume.
struct FileImport {
  /// The empty replicas of the sets in which another brick has files. They must be blamed.
  std::vector<Brick> empty_replicas;
  std::string warning;  ///< What remains for the administrator to do; empty if there are no files.
  /// Why a new volume must have xattrs of the user form; empty if it can have the trusted form.
  std::string needs_user_form = {};
};

/// How new bricks come to their volume.
enum class BrickArrival : std::uint8_t {
  founding,  ///< They make up a new volume, possibly from the bricks of a former one.
  joining,   ///< They must not change what the names of the volume lead to.
  reset,     ///< They replace themselves, so they have been members of their sets all along.
};

/// Every command that creates a brick calls this before it claims the directory. Suspends.
/// volume  the volume after the change
/// fresh   its new bricks
/// errors  a directory has files that may be outdated, that heal would remove, or that clients
///         could not read
Outcome<FileImport> check_existing_files(Bricks& bricks, const Volume& volume,
                                         const std::vector<Brick>& fresh, BrickArrival arrival);

/// Checks a change of options. Suspends.
/// errors  the volume has files, and distribute would look for them in the wrong place
Outcome<Void> check_files_stay_visible(Bricks& bricks, const Volume& before, const Volume& after);

}  // namespace ashlar::glusterd
