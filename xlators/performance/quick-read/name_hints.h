// A guess at which inode a name refers to.
#pragma once

#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/inode.h"

namespace ashlar {

/// Maps a name to the gfid that it had when this client last used it. The table is direct-mapped
/// and has a fixed size, so an entry may be missing or out of date.
class NameHints {
 public:
  void record(const Loc& loc, const Gfid& gfid) {
    if (!loc.is_named() || !loc.parent) return;
    if (hints_.empty()) hints_.resize(places);
    const std::uint64_t hash = hash_of(loc);
    hints_[hash % places] = {.hash = hash, .gfid = gfid};
  }
  /// Returns the null gfid on a miss.
  Gfid find(const Loc& loc) const {
    if (hints_.empty() || !loc.is_named() || !loc.parent) return Gfid::null();
    const std::uint64_t hash = hash_of(loc);
    const Hint& hint = hints_[hash % places];
    return hint.hash == hash ? hint.gfid : Gfid::null();
  }

 private:
  static constexpr std::size_t places = 32768;
  struct Hint {
    std::uint64_t hash = 0;
    Gfid gfid;
  };

  static std::uint64_t hash_of(const Loc& loc) {
    return std::hash<std::string_view>{}(loc.name) ^
           GfidHash {}(loc.pargfid()) * 0x9e3779b97f4a7c15;
  }

  std::vector<Hint> hints_;
};

}  // namespace ashlar
