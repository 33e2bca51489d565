// Compound operations. To save a round trip, a client attaches a second step to a fop. The brick
// runs that step at once for the same caller and confirms it in the reply. GlusterFS's bricks
// ignore the keys, and the client then sends the step as a request of its own.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "core/call.h"
#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::compound_keys {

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

// The compound operations in which the attached step is a lock before the fop, or a change of
// attributes after it (docs/internals/round-trips.md). A brick that does not know them would carry
// out the fop without the lock, so a client asks for `has_steps` first.

struct FirstLock {
  enum class Kind : std::uint8_t { data, metadata, entries };
  Kind kind = Kind::data;
  LkOwner owner;  ///< Has 8 bytes.
  std::string domain;

  std::string encode() const {
    return static_cast<char>(kind) + std::string(owner.view()) + domain;
  }
  static std::optional<FirstLock> decode(std::string_view bytes) {
    constexpr std::size_t domain_at = 9;
    if (bytes.size() <= domain_at) return {};
    const auto kind = static_cast<std::uint8_t>(bytes[0]);
    std::uint64_t owner = 0;
    std::memcpy(&owner, bytes.data() + 1, sizeof owner);
    if (kind > static_cast<std::uint8_t>(Kind::entries) || owner == 0) return {};
    return FirstLock{static_cast<Kind>(kind), LkOwner::from_number(owner),
                     std::string(bytes.substr(domain_at))};
  }
};

inline void add_setattr(Dict& xdata, const Iatt& wanted, std::uint32_t valid) {
  xdata.set_iatt(then_setattr, wanted);
  xdata.set_uint(then_setattr_valid, valid);
}
/// Removes the keys of add_setattr() from `xdata`, and returns them.
inline Dict take_setattr(Dict& xdata) {
  Dict taken;
  if (const Iatt* wanted = xdata.get_iatt(then_setattr))
    add_setattr(taken, *wanted,
                static_cast<std::uint32_t>(xdata.get_int(then_setattr_valid).value_or(0)));
  xdata.erase(then_setattr);
  xdata.erase(then_setattr_valid);
  return taken;
}

}  // namespace ashlar::compound_keys
