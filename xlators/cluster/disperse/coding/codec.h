#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "xlators/cluster/common/child_set.h"
#include "xlators/cluster/disperse/coding/kernel.h"

namespace ashlar::disperse {

/// What the code takes; GlusterFS's limits.
inline constexpr std::size_t width_max = 16;

/// Turns stripes of data into fragments, and any `width` fragments back into data, byte for byte as
/// GlusterFS. No fragment is plain data. Fragment i is the value at i + 1 of a polynomial that has a
/// stripe's chunks as coefficients. source  `spec/cluster.md` §4.2
class Codec {
 public:
  /// `width`: chunks in a stripe, 1 to width_max. `extensions`: as option cpu-extensions; one that
  /// this processor lacks is as good as "auto".
  explicit Codec(std::size_t width, std::string_view extensions = "auto");

  std::size_t width() const { return width_; }
  std::size_t stripe_bytes() const { return width_ * chunk_bytes; }
  /// "portable", "AVX2" or "AVX-512".
  std::string_view variant() const;

  /// Fragments of `count` stripes, for each of `numbers` (from 0), to `out[number]`.
  void encode(const std::byte* stripes, std::size_t count, cluster::ChildSet numbers,
              std::span<std::byte* const> out) const;
  /// The stripes of which these are `count` chunks of the fragments `numbers`; `width` of them, by
  /// number in `fragments`.
  void decode(cluster::ChildSet numbers, std::span<const std::byte* const> fragments,
              std::size_t count, std::byte* stripes) const;

 private:
  std::size_t width_;
  const Kernel* kernel_;
};

}  // namespace ashlar::disperse
