// What our own clients let follow an operation, to save messages: the brick does it at once, on behalf of the same
// caller, and says so in the reply. Bricks that do not know it pass it by, and the client asks in messages of its own.
#pragma once

#include "core/call.h"
#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::compound_keys {

/// Before the name of a counter: in the xdata of an (F)INODELK that locks, what an XATTROP then adds to it; in the
/// reply, what that XATTROP answered.
inline constexpr std::string_view count = "ashlar.count.";
/// With the value 1: these counters are made of numbers of 64 bits.
inline constexpr KeyName wide{"ashlar.wide-counts"};
/// Before the name of a key: in the xdata of the (F)INODELK, what the XATTROP has in its own; in the reply, what the reply
/// to that had there.
inline constexpr std::string_view along = "ashlar.along.";

/// In the xdata of an (F)XATTROP: the domain in which the caller has locked the inode, from `unlock_start` on to the end;
/// it is unlocked when the XATTROP has succeeded. In the reply, with the value 1: that was done.
inline constexpr KeyName unlock{"ashlar.unlock"};
inline constexpr KeyName unlock_start{"ashlar.unlock-start"};

/// In the xdata of a CREATE: the domain in which the caller locks the whole file if it is new, and the lock's owner. The
/// file is made with the counters that stand behind `count`. In the reply, with the value 1: the caller has the lock.
inline constexpr KeyName lock{"ashlar.lock"};
inline constexpr KeyName lock_owner{"ashlar.lock-owner"};

/// With the value 1: nobody waits for the answer, so that both messages may leave together with later ones.
inline constexpr KeyName deferrable{"ashlar.no-hurry"};

/// Adds all of `entries`, each name behind `prefix`: count or along.
inline void add(Dict& xdata, std::string_view prefix, const Dict& entries) {
  for (const auto& [name, value] : entries)
    xdata.set(DictKey(std::string(prefix) + std::string(name.text())), value);
}
inline void add_lock(Dict& xdata, std::string_view domain, const LkOwner& owner) {
  xdata.set_text(lock, std::string(domain));
  xdata.set_bytes(lock_owner, std::string(owner.view()));
}
/// Null when there is none.
inline LkOwner owner_of(const Dict& xdata) {
  const std::string_view bytes = xdata.get_bytes(lock_owner).value_or(std::string_view());
  LkOwner owner;
  if (bytes.size() > owner.bytes.size()) return owner;
  owner.size = static_cast<std::uint8_t>(bytes.size());
  std::memcpy(owner.bytes.data(), bytes.data(), bytes.size());
  return owner;
}
/// What was added to `xdata` so.
inline Dict extract(const Dict& xdata, std::string_view prefix) {
  Dict entries;
  for (const auto& [name, value] : xdata)
    if (name.text().starts_with(prefix))
      entries.set(DictKey(name.text().substr(prefix.size())), value);
  return entries;
}

}  // namespace ashlar::compound_keys
