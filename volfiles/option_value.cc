// Parses booleans and integers, and restricts other values to the notations that are stored.
#include "volfiles/option_value.h"

#include <algorithm>
#include <array>
#include <string>

#include "core/text/text_parts.h"
#include "core/text/units.h"

namespace ashlar {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, lower, lower);
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

/// Whether the number is like 4.5, without a sign or an exponent.
bool is_plain_decimal(std::string_view number) {
  return !number.empty() && is_digit(number.front()) &&
         std::ranges::all_of(number, [](char c) { return is_digit(c) || c == '.'; });
}

}  // namespace

std::optional<bool> parse_boolean(std::string_view text) {
  constexpr std::array yes = {"on", "yes", "true", "enable", "1"};
  constexpr std::array no = {"off", "no", "false", "disable", "0"};
  const auto is_text = [&](const char* word) { return equal_ignoring_case(word, text); };
  if (std::ranges::any_of(yes, is_text)) return true;
  if (std::ranges::any_of(no, is_text)) return false;
  return std::nullopt;
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty() || !is_digit(text.front())) return std::nullopt;
  int base = 10;
  if (text.starts_with("0x") || text.starts_with("0X")) {
    base = 16;
    text.remove_prefix(2);
    if (text.starts_with('-')) return std::nullopt;
  } else if (text.size() > 1 && text.front() == '0') {
    base = 8;
  }
  std::int64_t number = 0;
  if (!parse_whole(text, number, base)) return std::nullopt;
  return is_negative ? -number : number;
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  constexpr std::array stored_units = {"", "B", "KB", "MB", "GB", "TB", "PB"};
  const units::Quantity size = units::split(text);
  const auto is_unit = [&](const char* unit) { return equal_ignoring_case(unit, size.rest); };
  const Result<std::uint64_t> bytes = units::parse_size(text);
  if (!bytes || std::ranges::none_of(stored_units, is_unit) ||
      !(is_plain_decimal(size.number) || parse_integer(size.number)))
    return std::nullopt;
  return *bytes;
}

std::optional<double> parse_percent(std::string_view text) {
  const Result<double> percent = units::parse_percent(text);
  if (text.ends_with('%')) text.remove_suffix(1);
  if (!percent || !is_plain_decimal(text)) return std::nullopt;
  return *percent;
}

std::optional<std::uint64_t> parse_time_s(std::string_view text) {
  const units::Quantity time = units::split(text);
  const Result<std::int64_t> seconds = units::parse_whole_seconds(text);
  if (!seconds || time.rest.size() > 1 || !std::string_view("smhdw").contains(time.rest) ||
      !parse_integer(time.number))
    return std::nullopt;
  return static_cast<std::uint64_t>(*seconds);
}

}  // namespace ashlar
