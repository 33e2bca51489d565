// The interface between the codec and its processor-specific arithmetic.
#pragma once

#include <cstddef>

namespace ashlar::disperse {

/// The unit of a fragment: eight planes of 64 bytes, where plane b holds bit b of 512 symbols.
inline constexpr std::size_t chunk_bytes = 512;
/// Fragments have numbers from 1 to this.
inline constexpr unsigned number_max = 31;

/// The arithmetic of the code on runs of chunks, for one kind of processor.
struct Kernel {
  /// Computes one fragment: for each stripe of `width` chunks, the value of the polynomial with
  /// these coefficients, the highest first.
  using Evaluate = void (*)(const std::byte* stripes, std::size_t width, std::size_t count,
                            std::byte* fragment);
  /// Combines two runs of chunks into chunks that are `step` bytes apart. `to` may be `a` or `b`.
  using Combine = void (*)(std::byte* to, std::size_t step, const std::byte* a, const std::byte* b,
                           std::size_t count);

  Evaluate evaluate[number_max + 1];
  Combine add_and_divide[number_max + 1];  ///< (a + b) / number
  Combine add_multiple[number_max + 1];    ///< a + number * b
};

/// The kernels for 16-byte vectors (portable), AVX2 and AVX-512.
extern const Kernel kernel_16, kernel_32, kernel_64;

}  // namespace ashlar::disperse
