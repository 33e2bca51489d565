// The key with which a lookup reports a small file that the brick cannot read.
#pragma once

#include "core/keys.h"

namespace ashlar::lookup_keys {

/// In a LOOKUP that asks for the content: the caller wants to know if reading it fails. In the
/// reply: the errno of that read.
inline constexpr KeyName content_error{"ashlar.content-error"};

}  // namespace ashlar::lookup_keys
