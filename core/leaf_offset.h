// Directory offsets that identify the brick from which they came.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ashlar {

class Xlator;

/// Each leaf of a client graph packs its number into the offsets of the entries that it returns,
/// and unpacks the offsets of requests. A translator that reads several leaves in sequence finds
/// from an offset which leaf to continue with.
class LeafOffsets {
 public:
  LeafOffsets() = default;
  /// leaf  its number, from 0      leaves  how many there are
  LeafOffsets(std::uint64_t leaf, std::uint64_t leaves);

  /// The offset that the graph shows for the brick's.
  std::uint64_t pack(std::uint64_t offset) const;
  /// The brick's offset for one that the graph has shown.
  std::uint64_t unpack(std::uint64_t offset) const;
  /// The leaf that packed the offset; arbitrary for an offset that no leaf has packed.
  std::uint64_t leaf_of(std::uint64_t offset) const;

 private:
  bool is_plain(std::uint64_t offset) const;

  std::uint64_t leaf_ = 0, leaves_ = 1;
  int bits_ = 0;  ///< That hold a leaf's number.
};

/// The xlators without children below `top`, in depth-first order.
std::vector<const Xlator*> leaves_below(const Xlator& top);

}  // namespace ashlar
