// How a brick stops the short-circuit reads of a file before their permission expires: it locks one
// byte beyond any data. See docs/internals/local-transport.md.
#pragma once

#include <fcntl.h>

#include <chrono>
#include <limits>

namespace ashlar::local_file_revocation {

/// A client may read a file directly for this long after it has asked the brick.
inline constexpr std::chrono::seconds permission_lasts(5);

inline struct flock last_byte(short type) {
  struct flock range{};
  range.l_type = type;
  range.l_whence = SEEK_SET;
  range.l_start = std::numeric_limits<off_t>::max();
  range.l_len = 1;
  return range;
}

/// Revokes the permission for as long as `descriptor`, which is open for reading, stays open.
inline bool revoke(int descriptor) {
  struct flock range = last_byte(F_RDLCK);
  return ::fcntl(descriptor, F_OFD_SETLK, &range) == 0;
}

/// cost  1 system call
inline bool is_revoked(int descriptor) {
  struct flock range = last_byte(F_WRLCK);
  return ::fcntl(descriptor, F_OFD_GETLK, &range) != 0 || range.l_type != F_UNLCK;
}

}  // namespace ashlar::local_file_revocation
