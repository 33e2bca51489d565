#pragma once

#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/inode.h"

namespace ashlar {

/// Which inode a name led to when it was last looked up, for guesses only: an entry is lost when
/// another name comes to its place, and may be out of date. Its size is fixed.
class NameHints {
 public:
  void record(const Loc& loc, const Gfid& gfid) {
    if (!loc.is_named() || !loc.parent) return;
    if (hints_.empty()) hints_.resize(places);
    const std::uint64_t hash = hash_of(loc);
    hints_[hash % places] = {.hash = hash, .gfid = gfid};
  }
  /// Null when nothing is known.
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
