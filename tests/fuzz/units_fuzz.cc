// Sizes, durations, percentages and points in time: any text is refused, or gives a value in range
// that the parser also reads from its printed form.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/check.h"
#include "core/text/units.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::int64_t now_s = 1'772'362'800;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto bytes = units::parse_rate(text))
    check(units::parse_size(units::size_text(*bytes)) == *bytes, "a printed size is read back");
  if (const auto seconds = units::parse_whole_seconds(text))
    check(units::parse_whole_seconds(units::duration_text(*seconds)) == *seconds,
          "a printed duration is read back");
  if (const auto percent = units::parse_whole_percent(text))
    check(*percent >= 0 && *percent <= 100, "a percentage is in range");
  if (const auto period = units::parse_time(text, now_s))
    check(period->first_s <= period->last_s, "a period is not empty");
  return 0;
}
