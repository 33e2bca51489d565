// Parsers for option values.
#include "core/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <optional>

namespace ashlar {
namespace {

std::string lower(std::string_view text) {
  std::string result(text);
  std::ranges::transform(result, result.begin(), [](unsigned char c) { return std::tolower(c); });
  return result;
}

struct Unit {
  std::string_view suffix;
  double factor;
};

/// "12.5suffix" with one of the units; nothing when it is something else.
template <std::size_t N>
std::optional<double> parse_with_unit(std::string_view text, const std::array<Unit, N>& units) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double number = std::strtod(terminated.c_str(), &end);
  if (end == terminated.c_str() || errno != 0 || !std::isfinite(number)) return {};
  const std::string suffix = lower(end);
  auto unit = std::ranges::find(units, suffix, &Unit::suffix);
  if (unit == units.end()) return {};
  return number * unit->factor;
}

constexpr std::array<Unit, 12> size_units = {{{"", 1},
                                              {"b", 1},
                                              {"kb", 1024.0},
                                              {"k", 1024.0},
                                              {"mb", 1048576.0},
                                              {"m", 1048576.0},
                                              {"gb", 1073741824.0},
                                              {"g", 1073741824.0},
                                              {"tb", 1099511627776.0},
                                              {"t", 1099511627776.0},
                                              {"pb", 1125899906842624.0},
                                              {"p", 1125899906842624.0}}};
constexpr std::array<Unit, 16> time_units = {{{"", 1},
                                              {"s", 1},
                                              {"sec", 1},
                                              {"second", 1},
                                              {"seconds", 1},
                                              {"m", 60},
                                              {"min", 60},
                                              {"minutes", 60},
                                              {"h", 3600},
                                              {"hr", 3600},
                                              {"hours", 3600},
                                              {"d", 86400},
                                              {"days", 86400},
                                              {"w", 604800},
                                              {"wk", 604800},
                                              {"weeks", 604800}}};
constexpr std::array<Unit, 2> percent_units = {{{"", 1}, {"%", 1}}};

}  // namespace

namespace option_text {

Result<bool> parse_bool(std::string_view text) {
  const std::string word = lower(text);
  for (std::string_view yes : {"1", "on", "yes", "true", "enable"})
    if (word == yes) return true;
  for (std::string_view no : {"0", "off", "no", "false", "disable"})
    if (word == no) return false;
  return fail(Errno::inval, {}, "a boolean: on, off, yes, no, true, false, enable, disable, 1, 0");
}

Result<std::int64_t> parse_int(std::string_view text) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long long number = std::strtoll(terminated.c_str(), &end, 0);
  if (terminated.empty() || *end != '\0' || errno != 0)
    return fail(Errno::inval, {}, "an integer: decimal, 0x… or 0… octal");
  return number;
}

Result<Size> parse_size(std::string_view text) {
  auto bytes = parse_with_unit(text, size_units);
  if (!bytes || *bytes < 0 || *bytes >= 18446744073709551616.0)
    return fail(Errno::inval, {}, "a size in bytes, or with KB, MB, GB, TB or PB");
  return Size{static_cast<std::uint64_t>(*bytes)};
}

Result<Seconds> parse_seconds(std::string_view text) {
  auto seconds = parse_with_unit(text, time_units);
  if (!seconds || *seconds < 0 || *seconds > 9e15)
    return fail(Errno::inval, {}, "a time in seconds, or with s, m, h, d or w");
  return Seconds{static_cast<std::int64_t>(*seconds)};
}

Result<Percent> parse_percent(std::string_view text) {
  auto value = parse_with_unit(text, percent_units);
  if (!value || *value < 0 || *value > 100)
    return fail(Errno::inval, {}, "a percentage from 0 to 100");
  return Percent{*value};
}

}  // namespace option_text

namespace detail {

std::unexpected<Error> bad_option(std::string_view xlator, std::string_view option,
                                  std::string_view value, std::string_view expected) {
  return fail(Errno::inval, {},
              fmt::format("{}: option {} has the value \"{}\"; expected {}", xlator, option, value,
                          expected));
}

bool is_choice(std::string_view choices, std::string_view value) {
  while (true) {
    const std::size_t bar = choices.find('|');
    if (choices.substr(0, bar) == value) return true;
    if (bar == std::string_view::npos) return false;
    choices.remove_prefix(bar + 1);
  }
}

std::string range_text(double minimum, double maximum) {
  if (maximum >= std::numeric_limits<double>::max())
    return fmt::format("a value of at least {:.0f}", minimum);
  return fmt::format("a value from {:.0f} to {:.0f}", minimum, maximum);
}

}  // namespace detail
}  // namespace ashlar
