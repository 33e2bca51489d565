#pragma once

#include <array>

#include "core/fiber.h"
#include "core/iatt.h"

namespace ashlar::fuse {

/// Attributes of directories, as the last change of a name in them told.
///
/// The kernel drops a directory's attributes with each name that it makes or removes there, and asks
/// for them before the next one. That question is answered from here, without a round trip. What is
/// told is as old as the kernel's own attributes may be. Fixed size: one directory takes another's
/// place.
class RecentParents {
 public:
  /// `stat` came with a change that began at `began` and ended just now. When another one ended
  /// meanwhile, nobody knows which of the two saw the other.
  void changed(const Iatt& stat, Nanos began, Nanos now) {
    Entry& entry = entry_of(stat.gfid);
    const bool is_latest = began > entry.outdated && stat.is_valid();
    entry = {.stat = is_latest ? stat : Iatt{}, .began = began, .outdated = now};
  }
  /// The directory changed, or may have; what is known of it is old.
  void outdated(const Gfid& gfid, Nanos now) { entry_of(gfid) = {.outdated = now}; }
  /// May say so of a directory that did not change.
  bool is_outdated_since(const Gfid& gfid, Nanos time) const {
    return entries_[GfidHash()(gfid) % entries_.size()].outdated >= time;
  }
  /// Null: not known, or from before `oldest`. `began` is then as old as they may be.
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
    Nanos outdated{-1};  ///< Of any directory that has this place.
  };
  Entry& entry_of(const Gfid& gfid) { return entries_[GfidHash()(gfid) % entries_.size()]; }

  std::array<Entry, 64> entries_;
};

}  // namespace ashlar::fuse
