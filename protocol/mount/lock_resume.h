// How a mount that resumes after a crash reclaims its locks. See docs/internals/locks.md.
#pragma once

#include "core/keys.h"

namespace ashlar::lock_resume {

/// In a request with keys::lock_reclaim, with the value 1: the sender does not know whether its
/// predecessor still had the lock. The brick grants it only if it has a record of that.
inline constexpr KeyName key{"ashlar.lk.resume"};

}  // namespace ashlar::lock_resume
