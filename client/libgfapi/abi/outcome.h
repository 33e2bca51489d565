#pragma once

#include <cerrno>

#include "client/libgfapi/include/glusterfs/api/glfs-handles.h"
#include "core/result.h"

namespace ashlar::gfapi {

/// How outcomes leave the library: a value, or -1 (nullptr) and errno.

inline int failed(int code) {
  errno = code;
  return -1;
}
inline int failed(const Error& error) { return failed(static_cast<int>(error.code)); }

/// ENOSYS, and a line in the log.
int not_built(const char* function);

inline int status_of(const Result<Void>& outcome) { return outcome ? 0 : failed(outcome.error()); }

template <class T>
T value_of(const Result<T>& outcome, T otherwise) {
  if (outcome) return *outcome;
  failed(outcome.error());
  return otherwise;
}

}  // namespace ashlar::gfapi
