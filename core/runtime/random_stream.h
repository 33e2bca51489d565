// Seeded pseudo-random numbers for the simulator.
#pragma once

#include <cstdint>

namespace ashlar {

/// A reproducible sequence of pseudo-random numbers for simulations (SplitMix64 by Vigna).
class RandomStream {
 public:
  explicit RandomStream(std::uint64_t seed) : state_(seed) {}

  std::uint64_t next() {
    std::uint64_t z = state_ += 0x9e3779b97f4a7c15ull;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ z >> 27) * 0x94d049bb133111ebull;
    return z ^ z >> 31;
  }
  /// Returns a number from 0 to `bound` - 1.
  std::uint64_t below(std::uint64_t bound) { return next() % bound; }
  /// Returns true once in `times` calls on average.
  bool one_in(std::uint64_t times) { return below(times) == 0; }
  /// Returns a new stream. How many numbers are drawn from it has no effect on this one.
  RandomStream fork() { return RandomStream(next()); }
  /// Changes with every draw.
  std::uint64_t state() const { return state_; }

 private:
  std::uint64_t state_;
};

}  // namespace ashlar
