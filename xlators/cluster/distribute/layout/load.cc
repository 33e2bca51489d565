// The histogram of a directory's files.
#include "xlators/cluster/distribute/layout/load.h"

namespace ashlar::distribute {

void Histogram::add(std::uint32_t hash, std::uint64_t bytes) {
  for (std::size_t i = hash / bucket_width + 1; i <= buckets; i += i & -i)
    sums_[i] = sums_[i] + Load{1, static_cast<double>(bytes)};
}

Load Histogram::in_first(std::size_t bucket_count) const {
  Load sum;
  for (std::size_t i = bucket_count; i > 0; i -= i & -i) sum = sum + sums_[i];
  return sum;
}

Load Histogram::below(std::uint64_t end) const {
  const std::size_t whole = end / bucket_width;
  if (whole == buckets) return in_first(buckets);
  const double part = static_cast<double>(end % bucket_width) / bucket_width;
  return in_first(whole) * (1 - part) + in_first(whole + 1) * part;
}

}  // namespace ashlar::distribute
