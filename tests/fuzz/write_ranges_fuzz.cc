// The ranges of a grouped write: any bytes are refused, or give ordered ranges with that encoding.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "protocol/disperse/write_ranges.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto ranges = write_ranges::decode(bytes);
  if (ranges.empty()) return 0;
  if (ranges.size() > write_ranges::count_max || write_ranges::encode(ranges) != bytes)
    std::abort();
  std::uint64_t end = 0;
  for (const write_ranges::Range& range : ranges) {
    if (range.offset < end || range.end() <= range.offset || range.end() > INT64_MAX) std::abort();
    end = range.end();
  }
  return 0;
}
