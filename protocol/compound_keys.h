// Compound operations. To save a round trip, a client attaches a second step to a fop. The brick
// runs that step at once for the same caller and confirms it in the reply. GlusterFS's bricks
// ignore the keys, and the client then sends the step as a request of its own.
#pragma once

#include "core/call.h"
#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::compound_keys {

/// A prefix for the name of a counter. In an (F)INODELK that locks: the value that an XATTROP adds
/// after the lock is granted. In the reply: the result of that XATTROP.
inline constexpr std::string_view count = "ashlar.count.";
/// With the value 1: the counters are arrays of 64-bit numbers instead of 32-bit ones.
inline constexpr KeyName wide{"ashlar.wide-counts"};
/// A prefix for a key of the attached XATTROP's own xdata, in the request and in the reply.
inline constexpr std::string_view along = "ashlar.along.";

/// In an (F)XATTROP: a lock domain. If the XATTROP succeeds, the brick releases the caller's inode
/// lock in that domain, from `unlock_start` to the end of the file. In the reply, with the value 1:
/// the lock has been released.
inline constexpr KeyName unlock{"ashlar.unlock"};
inline constexpr KeyName unlock_start{"ashlar.unlock-start"};

/// In a CREATE: the domain and the owner of a lock on the whole file, which the brick takes if the
/// file is new. The file is created with the counters under the prefix `count`. In the reply, with
/// the value 1: the caller holds the lock.
inline constexpr KeyName lock{"ashlar.lock"};
inline constexpr KeyName lock_owner{"ashlar.lock-owner"};

/// With the value 1: no application waits for this request, so the request and its reply may be
/// delayed and sent together with later messages.
inline constexpr KeyName deferrable{"ashlar.no-hurry"};

/// Adds all `entries` with `prefix`, which is `count` or `along`, before their names.
inline void add(Dict& xdata, std::string_view prefix, const Dict& entries) {
  for (const auto& [name, value] : entries)
    xdata.set(DictKey(std::string(prefix) + std::string(name.text())), value);
}
inline void add_lock(Dict& xdata, std::string_view domain, const LkOwner& owner) {
  xdata.set_text(lock, std::string(domain));
  xdata.set_bytes(lock_owner, std::string(owner.view()));
}
/// Returns the lock owner of a compound CREATE; a null owner if there is none.
inline LkOwner owner_of(const Dict& xdata) {
  const std::string_view bytes = xdata.get_bytes(lock_owner).value_or(std::string_view());
  LkOwner owner;
  if (bytes.size() > owner.bytes.size()) return owner;
  owner.size = static_cast<std::uint8_t>(bytes.size());
  std::memcpy(owner.bytes.data(), bytes.data(), bytes.size());
  return owner;
}
/// The reverse of add(): returns the entries that have `prefix`, without it.
inline Dict extract(const Dict& xdata, std::string_view prefix) {
  Dict entries;
  for (const auto& [name, value] : xdata)
    if (name.text().starts_with(prefix))
      entries.set(DictKey(name.text().substr(prefix.size())), value);
  return entries;
}

}  // namespace ashlar::compound_keys
