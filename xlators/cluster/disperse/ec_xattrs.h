// The version, size and dirty xattrs that disperse keeps on the bricks.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::disperse {

namespace keys = disperse_keys;

/// The value of a version or dirty xattr. On a directory, `data` counts entry changes.
struct Counters {
  std::uint64_t data = 0, metadata = 0;
  bool is_zero() const { return data == 0 && metadata == 0; }
  /// The amount to add to `other` to get this value.
  Counters minus(const Counters& other) const {
    return {.data = data - other.data, .metadata = metadata - other.metadata};
  }
  friend auto operator<=>(const Counters&, const Counters&) = default;
};

/// The version of a new object.
inline constexpr Counters first_version{.data = 1, .metadata = 1};

/// The big-endian form that the xattrs use.
std::string encode(std::uint64_t number);
std::string encode(const Counters& counters);

/// Set in the data version of a brick that is being healed. Clients write to such a brick, but do
/// not read from it.
inline constexpr std::uint64_t healing_bit = std::uint64_t{1} << 62;

/// Set in the dirty data counter of an object that heal has yet to fill on a replaced disk. What
/// this copy lacks, a name or a synced state, may have been on the old disk.
inline constexpr std::uint64_t unfilled_bit = std::uint64_t{1} << 61;

/// Set in the dirty data counter of a directory that has received the version of other bricks
/// before their names. It takes part in changes, but neither its names nor their absence count
/// until heal has compared them.
inline constexpr std::uint64_t outdated_bit = std::uint64_t{1} << 60;

/// Added to the dirty data counter of a directory on the bricks that have an interrupted change of
/// its names, before a client commits that change without the other bricks. Unlike a new version,
/// this needs no lock.
inline constexpr std::uint64_t late_commit_step = std::uint64_t{1} << 40;

/// The trusted.ec xattrs of an object on one brick. Bricks with equal version and size have
/// consistent fragments. See docs/internals/erasure-coding.md.
struct EcXattrs {
  Counters version, dirty;
  std::uint64_t size = 0;

  /// A missing xattr counts as zero.
  static EcXattrs read(const Dict& xattrs);
  /// Adds the request for these xattrs to a lookup's xdata.
  static void request(Dict& xdata);
  bool is_healing() const { return (version.data & healing_bit) != 0; }
  bool is_unfilled() const { return (dirty.data & unfilled_bit) != 0; }
  bool is_outdated() const { return (dirty.data & outdated_bit) != 0; }
  bool has_late_commit() const { return dirty.data % outdated_bit >= late_commit_step; }
  bool fits(const EcXattrs& other) const { return version == other.version && size == other.size; }
};

/// Those `members` of a directory that have missed a change which others of them have; see
/// `late_commit_step`. `xattrs_of` returns the EcXattrs of a child.
template <class XattrsOf>
cluster::ChildSet without_late_commit(cluster::ChildSet members, XattrsOf xattrs_of) {
  const cluster::ChildSet lacking =
      members.where([&](std::size_t child) { return !xattrs_of(child).has_late_commit(); });
  return lacking == members ? cluster::ChildSet() : lacking;
}

/// The largest subset of `having` with equal version and size; `xattrs` is indexed by child. A zero
/// version means an empty object that heal has just created or that never changed; it does not
/// count if another brick has a version. Bricks that are being healed never count.
cluster::ChildSet most_that_fit(cluster::ChildSet having, const std::vector<EcXattrs>& xattrs);

/// Compares owner and mode, and also mtime and ctime if both replies have the mdata xattr.
bool have_same_status(const Lookup::Reply& a, const Lookup::Reply& b);

/// The children with the latest ctime, or all of `children` if none has the mdata xattr. A brick
/// that is killed loses the times that it had not stored, and one that is down misses the ctime of
/// a new link.
cluster::ChildSet with_latest_times(const cluster::Answers<Lookup>& answers,
                                    cluster::ChildSet children);

bool is_own_xattr(std::string_view name);
void drop_own_xattrs(Dict& dict);
/// Removes from a reply all keys that this translator requested for itself.
void drop_internal_keys(Dict& dict);

}  // namespace ashlar::disperse
