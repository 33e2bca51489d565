// What our own clients ask of a SETATTR beyond GlusterFS's protocol; bricks that do not know it pass it by.
#pragma once

#include <sys/stat.h>

#include <cstdint>

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::setattr_keys {

/// In the request: the permission bits that the object must have. With others all stays as it is, and the answer, which is no
/// error, shows the same attributes before and after.
inline constexpr KeyName only_from_mode{"ashlar.setattr-only-from-mode"};
/// In the request: a regular file with the mode of a linkto file stays as it is, in the same way.
inline constexpr KeyName no_linkto{"ashlar.setattr-no-linkto"};

inline bool has_conditions(const Dict& request) {
  return request.contains(only_from_mode) || request.contains(no_linkto);
}
/// Whether an object that has this type and mode is to be changed.
inline bool applies_to(const Dict& request, std::uint32_t mode) {
  if (mode == (S_IFREG | S_ISVTX) && request.contains(no_linkto)) return false;
  const auto due = request.get_int(only_from_mode);
  return !due || *due == std::int64_t{mode & 07777};
}
inline void drop_conditions(Dict& request) {
  request.erase(only_from_mode);
  request.erase(no_linkto);
}

}  // namespace ashlar::setattr_keys
