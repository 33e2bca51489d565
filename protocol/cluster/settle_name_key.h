// The key with which a LOOKUP asks for an answer that heal cannot change. See
// docs/internals/protocol-extensions.md.
#pragma once

#include "core/keys.h"

namespace ashlar::cluster {

/// In a LOOKUP by name: every brick that does not confirm the answer is to be treated as if it had
/// missed a change of the name. The lookup fails unless a quorum confirms the answer.
/// In a LOOKUP by gfid: the object is reported missing only if heal cannot bring it back.
inline constexpr KeyName settle_name_key{"ashlar.settle-name"};

}  // namespace ashlar::cluster
