// Collects and sorts names within a limit on memory.
#include "xlators/protocol/s3/listing/sorted_names.h"

#include <algorithm>
#include <cstring>

namespace ashlar::s3 {

void SortedNames::add(std::string_view name) {
  if (!covers(name)) return;
  offsets_.push_back(static_cast<std::uint32_t>(bytes_.size()));
  bytes_.append(name) += '\0';
}

void SortedNames::sort() {
  const bool must_shrink = is_overfull();
  const char* const text = bytes_.data();
  std::sort(offsets_.begin(), offsets_.end(), [text](std::uint32_t a, std::uint32_t b) {
    return std::strcmp(text + a, text + b) < 0;
  });
  if (must_shrink) first_ = wanted_;
  std::string kept_bytes;
  std::vector<std::uint32_t> kept;
  std::string_view previous;
  for (std::size_t index = lower_bound(first_); index < size(); ++index) {
    const std::string_view name = (*this)[index];
    if (name == previous) continue;
    // Half of the room stays free for the names that are still to come.
    if (must_shrink && kept_bytes.size() + kept.size() * sizeof(std::uint32_t) > bytes_max_ / 2) {
      last_ = previous;
      break;
    }
    kept.push_back(static_cast<std::uint32_t>(kept_bytes.size()));
    kept_bytes.append(name) += '\0';
    previous = name;
  }
  bytes_ = std::move(kept_bytes);
  offsets_ = std::move(kept);
}

std::size_t SortedNames::lower_bound(std::string_view name) const {
  return std::partition_point(offsets_.begin(), offsets_.end(),
                              [&](std::uint32_t offset) { return bytes_.data() + offset < name; }) -
         offsets_.begin();
}

}  // namespace ashlar::s3
