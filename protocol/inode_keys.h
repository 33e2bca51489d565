// The conditions of a SETATTR and the verdict on a failed append. GlusterFS's bricks ignore their
// keys (docs/internals/protocol-extensions.md).
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdint>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::setattr_keys {

inline bool has_conditions(const Dict& request) {
  return request.contains(only_from_mode) || request.contains(no_linkto) ||
         request.contains(no_sticky);
}
/// Whether an object that has this type and mode is to be changed.
inline bool applies_to(const Dict& request, std::uint32_t mode) {
  if (mode == (S_IFREG | S_ISVTX) && request.contains(no_linkto)) return false;
  if ((mode & S_ISVTX) != 0 && request.contains(no_sticky)) return false;
  const auto due = request.get_int(only_from_mode);
  return !due || *due == std::int64_t{mode & 07777};
}
inline void drop_conditions(Dict& request) {
  request.erase(only_from_mode);
  request.erase(no_linkto);
  request.erase(no_sticky);
}

}  // namespace ashlar::setattr_keys

namespace ashlar::append_keys {

inline bool is_append(const Write& op) {
  return op.fd && ((op.fd->flags() | static_cast<std::int32_t>(op.flag)) & O_APPEND) != 0;
}

/// Returns `reply`. If it is the error of an append, it has `not_applied` unless `may_be_applied`.
inline Result<Write::Reply> with_verdict(const Write& op, Result<Write::Reply> reply,
                                         bool may_be_applied) {
  if (reply || !is_append(op)) return reply;
  if (may_be_applied)
    reply.error().xdata.erase(not_applied);
  else
    reply.error().xdata.set_int(not_applied, 1);
  return reply;
}

}  // namespace ashlar::append_keys
