// Flags: the files of the secondary that are known to differ from every version on the primary.
//
// A flag is an empty file in /.georep/flags, so that a later worker and a promotion find it.
#pragma once

#include <compare>
#include <cstdint>
#include <set>

#include "xlators/features/georep/site.h"

namespace ashlar::georep {

struct Flag {
  enum class Kind : std::uint8_t {
    changing,  ///< The worker is changing the data of the file in place.
    skipped,   ///< The object, or a name in the directory, exceeds a limit of either volume.
  };
  Gfid object;
  Kind kind = Kind::changing;
  friend auto operator<=>(const Flag&, const Flag&) = default;
};

/// All members that return a Result suspend, and may run concurrently.
class Flags {
 public:
  explicit Flags(Site& secondary) : secondary_(secondary) {}

  /// Reads the flags, and creates their directory if it is missing.
  Result<Void> load();
  /// A flag of the kind `skipped` is synced, because it replaces the record in the journal.
  Result<Void> set(const Flag& flag);
  Result<Void> clear(const Flag& flag);
  const std::set<Flag>& all() const { return flags_; }

 private:
  Site& secondary_;
  std::set<Flag> flags_;
};

}  // namespace ashlar::georep
