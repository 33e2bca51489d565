// A cache of what kind of object each name was, which saves lookups a round trip.
#pragma once

#include <array>
#include <memory>
#include <string_view>

#include "core/inode.h"

namespace ashlar::distribute {

/// A fixed-size table of hints that choose the first requests of a lookup or a rename. An entry can
/// be overwritten by another name or be out of date, so a hint is never the answer.
class NameHints {
 public:
  enum class Kind : std::uint8_t {
    unknown,
    at_hashed,  ///< A file where its name hashes to.
    linked,     ///< A file elsewhere, with a linkto file.
    directory,
  };

  /// gfid  of the file, if the caller knows it
  void record(const Loc& loc, Kind kind, const Gfid& gfid = Gfid::null()) {
    if (!loc.is_named() || !loc.parent) return;
    if (!hints_) hints_ = std::make_unique<Table>();
    const std::uint64_t hash = hash_of(loc);
    (*hints_)[hash % places] = {(hash & ~kind_bits) | static_cast<std::uint64_t>(kind), gfid};
  }
  void forget(const Loc& loc) {
    if (find(loc) != Kind::unknown) record(loc, Kind::unknown);
  }
  Kind find(const Loc& loc) const {
    const Hint* hint = hint_of(loc);
    return hint ? static_cast<Kind>(hint->hash_and_kind & kind_bits) : Kind::unknown;
  }
  /// The file that had the name; null if that is not known.
  Gfid file_of(const Loc& loc) const {
    const Hint* hint = hint_of(loc);
    return hint ? hint->gfid : Gfid::null();
  }

 private:
  struct Hint {
    std::uint64_t hash_and_kind = 0;
    Gfid gfid;
  };
  static constexpr std::uint64_t kind_bits = 3;
  static constexpr std::size_t places = 16381;  // odd, so that the two low bits count in it
  using Table = std::array<Hint, places>;

  const Hint* hint_of(const Loc& loc) const {
    if (!hints_ || !loc.parent) return nullptr;
    const std::uint64_t hash = hash_of(loc);
    const Hint& hint = (*hints_)[hash % places];
    return (hint.hash_and_kind & ~kind_bits) == (hash & ~kind_bits) ? &hint : nullptr;
  }
  static std::uint64_t hash_of(const Loc& loc) {
    return std::hash<std::string_view>{}(loc.name) ^
           GfidHash {}(loc.pargfid()) * 0x9e3779b97f4a7c15;
  }

  std::unique_ptr<Table> hints_;
};

}  // namespace ashlar::distribute
