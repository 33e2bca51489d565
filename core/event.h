// The notifications that translators send besides fops. An event travels from child to parent
// unless a translator's notify() consumes it.
#pragma once

#include <string>
#include <variant>

#include "core/fops.h"

namespace ashlar {

/// The child can serve fops, can no longer serve them, or is reconnecting to its brick.
struct ChildUp {};
struct ChildDown {};
struct ChildConnecting {};
/// The brick has refused this client.
struct AuthFailed {
  std::string reason;
};
/// A brick tells a client that an object changed.
struct CacheInvalidation {
  ClientPtr client;  ///< On the brick: the client to notify. Null on clients.
  Gfid gfid;
  std::uint32_t flags = 0;
  std::uint32_t expire_time_s = 0;
  Iatt stat, parent_stat, oldparent_stat;
  Dict xdata;
};
/// A brick wants a lease back.
struct RecallLease {
  ClientPtr client;
  Gfid gfid;
  std::uint32_t lease_type = 0;
};
/// Another request waits for a lock that this client holds.
struct InodelkContention {
  ClientPtr client;
  Gfid gfid;
  Flock flock;
  std::uint32_t pid = 0;
  std::string domain;
};
struct EntrylkContention {
  ClientPtr client;
  Gfid gfid;
  std::uint32_t type = 0;
  std::uint32_t pid = 0;
  std::string name;
  std::string domain;
};

using Event = std::variant<ChildUp, ChildDown, ChildConnecting, AuthFailed, CacheInvalidation,
                           RecallLease, InodelkContention, EntrylkContention>;

}  // namespace ashlar
