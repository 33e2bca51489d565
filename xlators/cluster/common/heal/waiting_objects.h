// The objects that cannot be healed until a brick returns, which periodic sweeps skip.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/gfid.h"

namespace ashlar::cluster {

/// Remembers the objects of a sweep that has healed nothing while a brick was down. The set is a
/// bitmap of fixed size, so it can mistake a new object for a known one, and an object's state can
/// change without any event. Every twelfth sweep therefore examines everything again.
class WaitingObjects {
 public:
  /// Differs whenever a connection has changed, or somebody has asked for a sweep.
  using Occasion = std::pair<std::uint32_t, std::uint64_t>;

  /// Call this before a sweep.
  void begin(Occasion occasion) {
    const bool is_same = std::exchange(occasion_, occasion) == occasion;
    is_skipping_ = std::exchange(is_complete_, false) && is_same && ++sweeps_ < sweeps_max;
    if (is_skipping_) return;
    sweeps_ = 0;
    bits_ = std::vector<bool>();
  }
  /// Call this after a sweep that has read all entries and healed nothing.
  void confirm() { is_complete_ = !bits_.empty(); }

  bool is_skipping() const { return is_skipping_; }
  bool skips(const Gfid& gfid) const { return is_skipping_ && bits_[bit_of(gfid)]; }
  void add(const Gfid& gfid) {
    bits_.resize(bit_count);
    bits_[bit_of(gfid)] = true;
  }

 private:
  static constexpr std::size_t bit_count = std::size_t{1} << 23;
  static constexpr int sweeps_max = 12;
  static std::size_t bit_of(const Gfid& gfid) { return GfidHash()(gfid) % bit_count; }

  std::vector<bool> bits_;
  Occasion occasion_;
  int sweeps_ = 0;
  bool is_complete_ = false, is_skipping_ = false;
};

}  // namespace ashlar::cluster
