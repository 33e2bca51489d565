// The compound operations in which the attached step is a lock before the fop, or a change of
// attributes after it (docs/internals/round-trips.md). A brick that does not know them would carry
// out the fop without the lock, so a client asks for `has_steps` first.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "core/call.h"
#include "core/dict.h"
#include "core/fops.h"

namespace ashlar::compound_keys {

/// In an (F)INODELK, ENTRYLK or (F)SETATTR, with the value 1. A brick that knows the keys of this
/// header and setattr_keys::no_sticky repeats it in a successful reply.
inline constexpr KeyName has_steps{"ashlar.compound-steps"};

/// In an (F)SETATTR, CREATE or MKDIR: a FirstLock on the object, which the brick requests before
/// the fop, without blocking. If it is refused, a SETATTR fails with EAGAIN; the others go on. The
/// brick unlocks if the fop fails or finds another object. In the reply, with the value 1: the
/// caller holds the lock. A SETATTR also takes the keys that attach an XATTROP to an INODELK.
inline constexpr KeyName lock_first{"ashlar.lock-first"};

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

/// In a WRITE: the attributes and the setattr_valid bits of an FSETATTR that follows a complete
/// write, unless the file has the sticky bit. In the reply: the attributes after that FSETATTR.
/// Replicate and disperse return the key only if every brick has made the change.
inline constexpr KeyName then_setattr{"ashlar.then-setattr"};
inline constexpr KeyName then_setattr_valid{"ashlar.then-setattr-valid"};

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

/// In a WRITE or FSETATTR, within the client: attributes whose ctime is the time at which the
/// change was acknowledged. features/utime stamps the fop with it.
inline constexpr KeyName acknowledged_at{"ashlar.acknowledged-at"};

}  // namespace ashlar::compound_keys
