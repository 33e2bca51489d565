// The erasure code of dispersed volumes.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "xlators/cluster/common/child_set.h"
#include "xlators/cluster/disperse/coding/kernel.h"

namespace ashlar::disperse {

/// The largest number of data bricks, as in GlusterFS.
inline constexpr std::size_t width_max = 16;

/// Encodes stripes into fragments, and decodes any `width` fragments, byte for byte as GlusterFS
/// does. No fragment is plain data. Fragment i is the value at i + 1 of the polynomial whose
/// coefficients are a stripe's chunks. See docs/internals/erasure-coding.md.
class Codec {
 public:
  /// `width` is the number of chunks in a stripe, 1 to width_max. `extensions` is the option
  /// cpu-extensions; if the processor lacks that extension, the portable code is used.
  explicit Codec(std::size_t width, std::string_view extensions = "auto");

  std::size_t width() const { return width_; }
  std::size_t stripe_bytes() const { return width_ * chunk_bytes; }
  /// "portable", "AVX2" or "AVX-512".
  std::string_view variant() const;

  /// Encodes `count` stripes. Writes the fragment for each of `numbers` (from 0) to `out[number]`.
  void encode(const std::byte* stripes, std::size_t count, cluster::ChildSet numbers,
              std::span<std::byte* const> out) const;
  /// Decodes `count` stripes from the `width` fragments in `numbers`. `fragments` is indexed by
  /// number.
  void decode(cluster::ChildSet numbers, std::span<const std::byte* const> fragments,
              std::size_t count, std::byte* stripes) const;

 private:
  std::size_t width_;
  const Kernel* kernel_;
};

}  // namespace ashlar::disperse
