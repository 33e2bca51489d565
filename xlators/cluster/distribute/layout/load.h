// The number and size of the files that a range of hash values holds.
#pragma once

#include <cstdint>
#include <vector>

namespace ashlar::distribute {

/// The number of hash values.
inline constexpr std::uint64_t hash_values = std::uint64_t{1} << 32;

struct Load {
  double files = 0, bytes = 0;

  Load operator+(const Load& other) const { return {files + other.files, bytes + other.bytes}; }
  Load operator*(double factor) const { return {files * factor, bytes * factor}; }
};

/// How the files of one directory are spread over the hash values. Its size in memory does not
/// depend on the number of files.
class Histogram {
 public:
  void add(std::uint32_t hash, std::uint64_t bytes);
  Load total() const { return below(hash_values); }
  /// The files whose hash is at least `first` and less than `end`. The result is an estimate for
  /// the two buckets that contain these values.
  Load between(std::uint64_t first, std::uint64_t end) const {
    return below(end) + below(first) * -1;
  }

 private:
  static constexpr std::size_t buckets = 1024;
  static constexpr std::uint64_t bucket_width = hash_values / buckets;

  Load below(std::uint64_t end) const;
  Load in_first(std::size_t bucket_count) const;

  /// A Fenwick tree: element i has the sum of the (i & -i) buckets that end with bucket i - 1.
  std::vector<Load> sums_{buckets + 1};
};

}  // namespace ashlar::distribute
