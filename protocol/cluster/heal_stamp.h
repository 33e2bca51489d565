// The heal stamp of a brick: a text that changes whenever heal has created an object on the brick.
//
// The heal of a directory removes the directory from the heal indices and adds the children that it
// has created. A reader that lists the indices and then examines their entries can miss both. Its
// result therefore shows that a brick is complete only if the stamp has not changed meanwhile.
#pragma once

#include "core/keys.h"

namespace ashlar::heal_stamp {

/// A GETXATTR of this name returns the stamp. The brick's index directory has it as an xattr.
inline constexpr KeyName key{"trusted.ashlar.heal-stamp"};

}  // namespace ashlar::heal_stamp
