// Parses and prints sizes, durations and percentages.
#include "core/text/units.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>

#include "core/text/units_text.h"

namespace ashlar::units {
namespace {

struct DurationUnit {
  std::int64_t seconds;
  std::string_view names;  ///< Between blanks.
};
constexpr std::array<DurationUnit, 5> duration_units = {{{7 * day_s, " w wk wks week weeks "},
                                                         {day_s, " d day days "},
                                                         {3600, " h hr hrs hour hours "},
                                                         {60, " m min mins minute minutes "},
                                                         {1, " s sec secs second seconds "}}};
constexpr long double duration_max_s = 9e15L;  // a double holds every second up to here
constexpr std::string_view size_prefixes = "kmgtp";

/// A long double holds every 64-bit integer. Returns nothing for a negative number.
std::optional<long double> value_of(std::string_view number) {
  const bool is_negative = number.starts_with('-');
  if (is_negative || number.starts_with('+')) number.remove_prefix(1);
  long double value = 0;
  std::from_chars_result read{};
  if (number.starts_with("0x")) {
    std::uint64_t whole = 0;
    read = std::from_chars(number.begin() + 2, number.end(), whole, 16);
    value = static_cast<long double>(whole);
  } else {
    read = std::from_chars(number.begin(), number.end(), value);
  }
  if (read.ec != std::errc() || read.ptr != number.end() || (is_negative && value != 0))
    return std::nullopt;
  return value;
}

/// Returns the unit's power of two.
std::optional<int> size_exponent(std::string_view unit) {
  if (unit.empty() || unit == "b" || unit == "byte" || unit == "bytes") return 0;
  const std::size_t prefix = size_prefixes.find(unit.front());
  unit.remove_prefix(1);
  if (prefix == std::string_view::npos ||
      !(unit.empty() || unit == "b" || unit == "i" || unit == "ib"))
    return std::nullopt;
  return 10 * static_cast<int>(prefix + 1);
}

/// Returns 0 for an unknown unit. A name may be abbreviated.
std::int64_t seconds_per(std::string_view unit) {
  const std::string word = fmt::format(" {}", unit);
  for (const DurationUnit& known : duration_units)
    if (!unit.empty() && known.names.contains(word)) return known.seconds;
  return 0;
}

/// Adds up terms such as "1h 30m", whose units must descend.
std::optional<long double> sum_of_terms(std::string_view rest) {
  long double total = 0;
  std::int64_t previous_s = std::numeric_limits<std::int64_t>::max();
  do {
    const Quantity term = split(rest);
    rest = trimmed(term.rest);
    const std::int64_t unit_s = seconds_per(take_any_of(rest, letters));
    const std::optional<long double> count = value_of(term.number);
    if (!count || unit_s == 0 || unit_s >= previous_s) return std::nullopt;
    total += *count * static_cast<long double>(unit_s);
    previous_s = unit_s;
    rest = trimmed(rest);
  } while (!rest.empty());
  return total;
}

}  // namespace

Quantity split(std::string_view text) {
  std::string_view rest = text;
  if (!take(rest, "+")) take(rest, "-");
  if (take(rest, "0x") || take(rest, "0X")) {
    take_any_of(rest, "0123456789abcdefABCDEF");
  } else if (take_any_of(rest, "0123456789.").empty()) {
    return {.number = {}, .rest = text};
  } else if (std::string_view exponent = rest; take(exponent, "e") || take(exponent, "E")) {
    if (!take(exponent, "+")) take(exponent, "-");
    if (!take_any_of(exponent, digits).empty()) rest = exponent;
  }
  return {.number = text.substr(0, text.size() - rest.size()), .rest = rest};
}

Result<std::uint64_t> parse_size(std::string_view text) {
  const std::string typed = lower_case(trimmed(text));
  const Quantity size = split(typed);
  const std::optional<long double> count = value_of(size.number);
  const std::optional<int> exponent = size_exponent(trimmed(size.rest));
  if (!count || !exponent || std::ldexp(*count, *exponent) >= 0x1p64L)
    return fail(Errno::inval, {}, "a size such as 4096, 512KB, 1.5GB or 2TiB");
  return static_cast<std::uint64_t>(std::ldexp(*count, *exponent));
}

bool has_basic_unit(std::string_view size) {
  return split(size).rest.find_first_not_of("bBkKmMgGtTpP") == std::string_view::npos;
}

Result<std::uint64_t> parse_rate(std::string_view text) {
  text = trimmed(text);
  if (text.ends_with("/s") || text.ends_with("/S")) text.remove_suffix(2);
  if (const Result<std::uint64_t> bytes = parse_size(text)) return *bytes;
  return fail(Errno::inval, {}, "bytes per second, such as 50MB or 1.5GiB/s");
}

Result<double> parse_duration(std::string_view text, std::int64_t bare_unit_s) {
  const std::string typed = lower_case(trimmed(text));
  std::optional<long double> seconds = sum_of_terms(typed);
  if (!seconds && bare_unit_s != 0 && split(typed).rest.empty()) {
    seconds = value_of(typed);
    if (seconds) *seconds *= static_cast<long double>(bare_unit_s);
  }
  if (!seconds || *seconds > duration_max_s)
    return fail(Errno::inval, {}, "a duration such as 90s, 10min, 1h30m, 2d or 1w");
  return static_cast<double>(*seconds);
}

Result<std::int64_t> parse_whole_seconds(std::string_view text, std::int64_t bare_unit_s) {
  TRY(const double seconds, parse_duration(text, bare_unit_s));
  if (seconds != std::floor(seconds))
    return fail(Errno::inval, {}, "a duration in whole seconds, such as 90s or 10min");
  return static_cast<std::int64_t>(seconds);
}

Result<double> parse_percent(std::string_view text) {
  const std::string typed = lower_case(trimmed(text));
  const Quantity percent = split(typed);
  const std::optional<long double> value = value_of(percent.number);
  if (!value || *value > std::numeric_limits<double>::max() ||
      !(percent.rest.empty() || trimmed(percent.rest) == "%"))
    return fail(Errno::inval, {}, "a percentage such as 80% or 2.5%");
  return static_cast<double>(*value);
}

Result<std::int64_t> parse_whole_percent(std::string_view text) {
  const Result<double> percent = parse_percent(text);
  if (!percent || *percent > 100 || *percent != std::floor(*percent))
    return fail(Errno::inval, {}, "a whole percentage up to 100, such as 80%");
  return static_cast<std::int64_t>(*percent);
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::array<std::string_view, 6> names = {"B", "KB", "MB", "GB", "TB", "PB"};
  std::size_t unit = 0;
  for (; bytes != 0 && bytes % 1024 == 0 && unit + 1 < names.size(); ++unit) bytes /= 1024;
  return fmt::format("{}{}", bytes, names[unit]);
}

std::string duration_text(std::int64_t seconds) {
  // Weeks are printed as days, because scripts read "7d" in the list of snapshot schedules.
  for (const DurationUnit& unit : duration_units)
    if (unit.seconds <= day_s && seconds != 0 && seconds % unit.seconds == 0)
      return fmt::format("{}{}", seconds / unit.seconds, unit.names[1]);
  return "0s";
}

}  // namespace ashlar::units
