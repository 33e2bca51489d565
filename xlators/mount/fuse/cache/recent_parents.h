// A cache of the directory attributes that namespace operations return.
#pragma once

#include <array>

#include "core/fiber.h"
#include "core/iatt.h"

namespace ashlar::fuse {

/// The kernel drops a directory's attributes whenever it creates or removes a name in it, and asks
/// for them before the next change. This cache answers that request without a round trip. Its
/// answers are no older than the kernel's own cached attributes may be. The cache is direct-mapped,
/// so one directory can evict another.
class RecentParents {
 public:
  /// Records the attributes from a change that ran from `began` until `now`. They are discarded if
  /// another change ended meanwhile, because the order of the two is unknown.
  void changed(const Iatt& stat, Nanos began, Nanos now) {
    Entry& entry = entry_of(stat.gfid);
    const bool is_latest = began > entry.outdated && stat.is_valid();
    entry = {.stat = is_latest ? stat : Iatt{}, .began = began, .outdated = now};
  }
  /// Drops the entry of a directory that may have changed.
  void outdated(const Gfid& gfid, Nanos now) { entry_of(gfid) = {.outdated = now}; }
  /// May return true for an unchanged directory that shares its slot with a changed one.
  bool is_outdated_since(const Gfid& gfid, Nanos time) const {
    return entries_[GfidHash()(gfid) % entries_.size()].outdated >= time;
  }
  /// Returns null if there is no entry newer than `oldest`. Otherwise sets `began` to the earliest
  /// time from which the attributes may date.
  const Iatt* find(const Gfid& gfid, Nanos oldest, Nanos& began) const {
    const Entry& entry = entries_[GfidHash()(gfid) % entries_.size()];
    if (entry.stat.gfid != gfid || gfid.is_null() || entry.began <= oldest) return nullptr;
    began = entry.began;
    return &entry.stat;
  }

 private:
  struct Entry {
    Iatt stat{};
    Nanos began{0};
    Nanos outdated{-1};  ///< The last change of any directory that maps to this slot.
  };
  Entry& entry_of(const Gfid& gfid) { return entries_[GfidHash()(gfid) % entries_.size()]; }

  std::array<Entry, 64> entries_;
};

}  // namespace ashlar::fuse
