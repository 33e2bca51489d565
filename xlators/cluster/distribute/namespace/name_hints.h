// A cache of what kind of object each name was, which saves lookups a round trip.
#pragma once

#include <array>
#include <memory>
#include <string_view>

#include "core/inode.h"

namespace ashlar::distribute {

/// A fixed-size table of hints that choose the first request of a lookup. An entry can be
/// overwritten by another name or be out of date, so a hint is never the answer.
class NameHints {
 public:
  enum class Kind : std::uint8_t {
    unknown,
    at_hashed,  ///< A file where its name hashes to.
    linked,     ///< A file elsewhere, with a linkto file.
    directory,
  };

  void record(const Loc& loc, Kind kind) {
    if (!loc.is_named() || !loc.parent) return;
    if (!hints_) hints_ = std::make_unique<Table>();
    const std::uint64_t hash = hash_of(loc);
    (*hints_)[hash % places] = (hash & ~std::uint64_t{3}) | static_cast<std::uint64_t>(kind);
  }
  void forget(const Loc& loc) {
    if (find(loc) != Kind::unknown) record(loc, Kind::unknown);
  }
  Kind find(const Loc& loc) const {
    if (!hints_ || !loc.parent) return Kind::unknown;
    const std::uint64_t hash = hash_of(loc);
    const std::uint64_t hint = (*hints_)[hash % places];
    return (hint & ~std::uint64_t{3}) == (hash & ~std::uint64_t{3}) ? static_cast<Kind>(hint & 3)
                                                                    : Kind::unknown;
  }

 private:
  static constexpr std::size_t places = 16381;  // odd, so that the two low bits count in it
  using Table = std::array<std::uint64_t, places>;

  static std::uint64_t hash_of(const Loc& loc) {
    return std::hash<std::string_view>{}(loc.name) ^
           GfidHash {}(loc.pargfid()) * 0x9e3779b97f4a7c15;
  }

  std::unique_ptr<Table> hints_;
};

}  // namespace ashlar::distribute
