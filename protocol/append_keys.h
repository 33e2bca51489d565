// Keys about appends that stay within a client.
#pragma once

#include <fcntl.h>

#include "core/fops.h"
#include "core/keys.h"

namespace ashlar::append_keys {

/// In an FSTAT: the caller needs only the size, as the offset of its next append. While appends are
/// queued, write-behind replies with the offset after them and with no other attribute.
inline constexpr KeyName offset_only{"ashlar.append-offset-only"};

/// In the error of an append: no byte of it is in the file, so it may be sent again. A translator
/// that sends an append to several children must decide this anew.
inline constexpr KeyName not_applied{"ashlar.append-not-applied"};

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
