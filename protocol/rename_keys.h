// What our own bricks tell of a RENAME beyond GlusterFS's protocol; clients that do not know it pass it by.
#pragma once

#include "core/keys.h"

namespace ashlar::rename_keys {

/// In the reply, with the value 1: both names led to the same file, so that rename(2) left both.
/// A brick that missed a change may see that where the others see two files.
inline constexpr KeyName kept_both{"ashlar.rename-kept-both"};
/// In the xdata of an error: no brick was asked to rename anything.
inline constexpr KeyName not_sent{"ashlar.not-sent"};

}  // namespace ashlar::rename_keys
