// A PUT that creates a file with its data and attributes in one step
// (docs/internals/round-trips.md). GlusterFS's PUT is a create followed by a write, and so is that
// of earlier releases, which would ignore these keys.
//
// Any translator may refuse an atomic PUT with EOPNOTSUPP. The sender then uses CREATE, WRITE and
// FSETATTR instead.
#pragma once

#include <cstdint>

#include "core/fops.h"
#include "protocol/compound_keys.h"

namespace ashlar {

/// The fops that make a new inode, and those that change the names in a directory.
template <class F>
concept NewEntryOrPut = NewEntry<F> || std::same_as<F, Put>;
template <class F>
concept EntryWriteOrPut = EntryWrite<F> || std::same_as<F, Put>;

namespace atomic_put {

inline bool is_requested(const Put& op) { return op.xdata.contains(key); }

/// The attributes that the file gets in place of those of an ordinary new file.
struct Attributes {
  Iatt wanted;
  std::uint32_t valid = 0;  ///< The setattr_valid bits of `wanted`.

  static Attributes of(const Put& op) {
    const Iatt* stat = op.xdata.get_iatt(compound_keys::then_setattr);
    if (!stat || !is_requested(op)) return {};
    const auto bits = op.xdata.get_int(compound_keys::then_setattr_valid).value_or(0);
    return {.wanted = *stat, .valid = static_cast<std::uint32_t>(bits)};
  }
  bool has(std::uint32_t bits) const { return (valid & bits) != 0; }
  std::uint32_t uid_or(std::uint32_t uid) const {
    return has(setattr_valid::uid) ? wanted.uid : uid;
  }
  std::uint32_t gid_or(std::uint32_t gid) const {
    return has(setattr_valid::gid) ? wanted.gid : gid;
  }
};

}  // namespace atomic_put
}  // namespace ashlar
