// Lets a brick check the permissions of a rename that the client performs in several steps.
// GlusterFS's bricks ignore these keys.
#pragma once

#include "core/keys.h"

namespace ashlar::rename_check_keys {

/// In a LINK that is the first step of a rename: the gfid of the directory that holds the old name.
/// The brick applies the rules of rename(2) instead of those of link(2).
inline constexpr KeyName old_parent{"ashlar.rename-old-parent"};
/// In such a LINK, or in a RENAME: the owner of the file that is replaced on another brick.
inline constexpr KeyName replaced_uid{"ashlar.rename-replaced-uid"};

}  // namespace ashlar::rename_check_keys
