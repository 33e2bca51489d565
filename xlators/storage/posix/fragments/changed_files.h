// ChangedFiles: the files that this process has changed, and that no checkpoint has covered yet.
#pragma once

#include <bitset>
#include <cstddef>

#include "core/gfid.h"

namespace ashlar::posix {

/// Files share bits, so an unchanged one can count as changed, but not the reverse. On the lane.
class ChangedFiles {
 public:
  /// Call this after the change.
  void add(const Gfid& gfid) { changed_.set(bit_of(gfid)); }
  void add_all() { changed_.set(); }
  bool may_contain(const Gfid& gfid) const {
    return changed_[bit_of(gfid)] || being_synced_[bit_of(gfid)];
  }

  void begin_checkpoint() {
    being_synced_ |= changed_;
    changed_.reset();
  }
  /// Call this only if the checkpoint has succeeded.
  void end_checkpoint() { being_synced_.reset(); }

 private:
  static constexpr std::size_t bits = 1 << 18;
  static std::size_t bit_of(const Gfid& gfid) { return GfidHash()(gfid) % bits; }

  std::bitset<bits> changed_, being_synced_;
};

}  // namespace ashlar::posix
