// Recognizes the errors that mean that an object no longer exists.
#pragma once

#include "core/result.h"

namespace ashlar::front {

/// The operation failed because its object, or its name, does not exist.
template <class T>
bool is_gone(const Result<T>& outcome) {
  return !outcome && (outcome.error() == Errno::stale || outcome.error() == Errno::noent);
}

}  // namespace ashlar::front
