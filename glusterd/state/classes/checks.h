// The rules for storage classes that several commands share (docs/internals/storage-classes.md).
#pragma once

#include <string>

#include "glusterd/state/command_error.h"
#include "glusterd/state/commands.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The label that bricks of this class have: none for `default`.
std::string label_for(const std::string& class_name);

/// The geometry that the command's bricks get: the given one, or that of their class, or for a new
/// class that of the volume's first brick.
/// errors  the class cannot have that name or geometry in this volume
Outcome<Geometry> geometry_for_new_bricks(const Volume& volume, const AddBricks& command);

/// errors  a directory or a rule names a class that has no bricks in `after`
Outcome<Void> check_named_classes_stay(const Volume& after);
/// errors  `after` has lost the class `default`, although the root has that class
Outcome<Void> check_root_class_stays(const Volume& before, const Volume& after);

}  // namespace ashlar::glusterd
