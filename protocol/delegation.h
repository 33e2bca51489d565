// The protocol of delegations, and the rule that bricks and clients must apply alike: what a fop
// touches (docs/internals/delegations.md).
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/fops.h"
#include "core/lane.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/fops/credential_flags.h"
#include "protocol/fops/effects.h"

namespace ashlar::delegation {

/// The time for which a brick honors a client's delegations after a RENEW.
inline constexpr Nanos lease_time = std::chrono::seconds(4);
/// Larger directories are not delegated.
inline constexpr std::size_t entries_max = 131072;
/// A client asks for a larger directory only while a program lists it. Clients and bricks of
/// release 0.5.0 have this as their only limit.
inline constexpr std::size_t unlisted_entries_max = 16384;

/// The operation of the IPC fop that is a RENEW, and the lease type of the RECALL_LEASE callback
/// that asks for one.
inline constexpr std::uint32_t renew_op = 0x41534844;

/// Leaves out security.selinux, which on a brick is the label of its own host, and the xattrs of
/// geo-replication, which bricks hide.
inline bool is_cached_xattr(std::string_view name) {
  if (name == keys::acl_access.text || name == keys::acl_default.text) return true;
  return (name.starts_with("user.") || name.starts_with("security.")) && !name.ends_with('.') &&
         !name.starts_with("security.s") && !name.contains(".glusterfs.");
}

using Id = std::uint64_t;

inline std::string encode_ids(const std::vector<Id>& ids) {
  std::string bytes;
  for (const Id id : ids) bytes += to_big_endian(id);
  return bytes;
}

inline std::vector<Id> ids_in(const Dict& xdata) {
  const std::string_view bytes = xdata.get_bytes(ids_key).value_or("");
  std::vector<Id> ids(bytes.size() / sizeof(Id));
  for (std::size_t i = 0; i < ids.size(); ++i)
    ids[i] = from_big_endian(bytes.substr(i * sizeof(Id)));
  return ids;
}

/// The hash of something that a delegation covers. A collision causes only a needless recall or
/// cache miss.
using Key = std::uint64_t;

inline Key object_key(const Gfid& gfid) { return GfidHash()(gfid); }
inline Key name_key(const Gfid& parent, std::string_view name) {
  return object_key(parent) * 31 + std::hash<std::string_view>()(name);
}
/// Stands for the attributes of the subdirectories, which a listing shows.
inline Key listing_key(const Gfid& directory) { return name_key(directory, "/"); }

/// The objects and names that one fop touches, each once.
class Touched {
 public:
  void add(Key key) {
    if (!contains(key)) keys_.at(size_++) = key;
  }
  void add(const Loc& loc) {
    if (loc.inode) add(object_key(loc.gfid()));
    if (!loc.parent) return;
    add(object_key(loc.pargfid()));
    add(name_key(loc.pargfid(), loc.name));
  }
  void add(const FdPtr& fd) {
    if (fd) add(object_key(fd->gfid()));
  }
  bool contains(Key key) const { return std::find(begin(), end(), key) != end(); }
  const Key* begin() const { return keys_.data(); }
  const Key* end() const { return keys_.data() + size_; }

 private:
  std::array<Key, 8> keys_{};
  std::size_t size_ = 0;
};

template <class F>
Touched touched_by(const F& op) {
  Touched touched;
  if constexpr (FdFop<F>) {
    touched.add(op.fd);
  } else if constexpr (LocFop<F>) {
    touched.add(op.loc);
  } else if constexpr (AnyOf<F, Rename, Link, CopyFileRange>) {
    touched.add(op.from);
    touched.add(op.to);
  }
  if constexpr (AnyOf<F, Readdir, Readdirp>)
    if (op.fd) touched.add(listing_key(op.fd->gfid()));
  if constexpr (NewEntry<F> || std::same_as<F, Put>)
    if (const auto gfid = op.xdata.get_gfid(keys::gfid_req)) touched.add(object_key(*gfid));
  return touched;
}

// The key with which a translator keeps its reply out of the cache of delegations
// (docs/internals/delegations.md).

inline void set_uncacheable(Dict& reply) { reply.set_int(uncacheable_key, 1); }
inline bool is_cacheable(const Dict& reply) { return !reply.contains(uncacheable_key); }

// The hint with which a client's delegations spare replicate the assessment of an object
// (docs/internals/delegations.md).

/// Travels in the xdata of a fop, and refers to the fop's inode. The times are lane times.
struct Agreement {
  Nanos since{0};  ///< After this time, every brick has found that the object needs no heal.
  Nanos until{0};  ///< The end of the leases, which keep other clients from changing the object.

  void add_to(Dict& xdata) const {
    xdata.set_int(since_key, since.count());
    xdata.set_int(until_key, until.count());
  }
  /// Removes the hint from `xdata`, and returns it.
  static std::optional<Agreement> take_from(Dict& xdata) {
    const auto first = xdata.get_int(since_key), last = xdata.get_int(until_key);
    if (!first || !last) return {};
    xdata.erase(since_key);
    xdata.erase(until_key);
    return Agreement{.since = Nanos(*first), .until = Nanos(*last)};
  }
};

}  // namespace ashlar::delegation
