// Converts a Result to the C convention: a value, or -1 (or null) with errno set.
#pragma once

#include <cerrno>

#include "client/libgfapi/include/glusterfs/api/glfs-handles.h"
#include "core/result.h"

namespace ashlar::gfapi {

/// Sets errno and returns -1.

inline int failed(int code) {
  errno = code;
  return -1;
}
inline int failed(const Error& error) { return failed(static_cast<int>(error.code)); }

/// Logs that `function` is not implemented, and fails with ENOSYS.
int not_built(const char* function);

inline int status_of(const Result<Void>& outcome) { return outcome ? 0 : failed(outcome.error()); }

template <class T>
T value_of(const Result<T>& outcome, T otherwise) {
  if (outcome) return *outcome;
  failed(outcome.error());
  return otherwise;
}

}  // namespace ashlar::gfapi
