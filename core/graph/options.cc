// Parsers for option values.
#include "core/options.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>

#include "core/text/units.h"
#include "core/text/units_text.h"

namespace ashlar {

namespace option_text {

Result<bool> parse_bool(std::string_view text) {
  const std::string word = units::lower_case(text);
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
  TRY(const std::uint64_t bytes, units::parse_size(text));
  return Size{bytes};
}

Result<Seconds> parse_seconds(std::string_view text) {
  TRY(const double seconds, units::parse_duration(text));
  return Seconds{static_cast<std::int64_t>(seconds)};
}

Result<Percent> parse_percent(std::string_view text) {
  const Result<double> value = units::parse_percent(text);
  if (!value || *value > 100) return fail(Errno::inval, {}, "a percentage from 0 to 100");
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
