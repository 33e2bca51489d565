#pragma once

#include <cstddef>

namespace ashlar::disperse {

/// One piece of a fragment: eight planes of 64 bytes, plane b has bit b of 512 symbols.
inline constexpr std::size_t chunk_bytes = 512;
/// Fragments have numbers from 1 to this.
inline constexpr unsigned number_max = 31;

/// The arithmetic of the code on runs of chunks, for one kind of processor.
struct Kernel {
  /// The fragment of that number: of each stripe (`width` chunks), the value of the polynomial with
  /// these coefficients, the highest first.
  using Evaluate = void (*)(const std::byte* stripes, std::size_t width, std::size_t count,
                            std::byte* fragment);
  /// Makes one run of chunks of two, to places that are `step` bytes apart; may be one of the two.
  using Combine = void (*)(std::byte* to, std::size_t step, const std::byte* a, const std::byte* b,
                           std::size_t count);

  Evaluate evaluate[number_max + 1];
  Combine add_and_divide[number_max + 1];  ///< (a + b) / number
  Combine add_multiple[number_max + 1];    ///< a + number * b
};

/// With vectors of 16 bytes, which every processor has; with AVX2; with AVX-512.
extern const Kernel kernel_16, kernel_32, kernel_64;

}  // namespace ashlar::disperse
