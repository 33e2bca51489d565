#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "protocol/disperse_keys.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::disperse {

namespace keys = disperse_keys;

/// Two counters: of a file's data, or a directory's names; and of attributes.
struct Counters {
  std::uint64_t data = 0, metadata = 0;
  bool is_zero() const { return data == 0 && metadata == 0; }
  /// What must be added to `other` to get this.
  Counters minus(const Counters& other) const {
    return {.data = data - other.data, .metadata = metadata - other.metadata};
  }
  friend auto operator<=>(const Counters&, const Counters&) = default;
};

/// What a new object begins with.
inline constexpr Counters first_version{.data = 1, .metadata = 1};

/// As xattrs have them.
std::string encode(std::uint64_t number);
std::string encode(const Counters& counters);

/// In the data version of a brick that is being healed: nothing is read from it, but it is sent what
/// others write.
inline constexpr std::uint64_t healing_bit = std::uint64_t{1} << 62;

/// What the xattrs of one brick say of an object. Bricks whose version and size are equal have equal
/// parts of it. source  `spec/cluster.md` §4.3
struct EcXattrs {
  Counters version, dirty;
  std::uint64_t size = 0;

  /// What is absent counts as zero.
  static EcXattrs read(const Dict& xattrs);
  /// Asks a brick's lookup for all of them.
  static void request(Dict& xdata);
  bool is_healing() const { return (version.data & healing_bit) != 0; }
  bool fits(const EcXattrs& other) const { return version == other.version && size == other.size; }
};

/// Of `having`, most that have equal parts of an object; `xattrs`: by child. What heal has just made has no version, nor has
/// what was never changed: both are empty, and do not count beside others that have one. Nor do those that are being healed.
cluster::ChildSet most_that_fit(cluster::ChildSet having, const std::vector<EcXattrs>& xattrs);

/// Owner and mode, and the times of modification and change where both replies have those that clients set.
bool have_same_status(const Lookup::Reply& a, const Lookup::Reply& b);

/// A brick that is killed loses the times that it had not written yet, and one that is away misses the
/// ctime of a new name. All of `children` where clients do not set times.
cluster::ChildSet with_latest_times(const cluster::Answers<Lookup>& answers,
                                    cluster::ChildSet children);

bool is_own_xattr(std::string_view name);
void drop_own_xattrs(Dict& dict);
/// All that a brick's lookup was asked for on behalf of this translator.
void drop_internal_keys(Dict& dict);

}  // namespace ashlar::disperse
