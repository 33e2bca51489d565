// Parses booleans, integers, sizes, percentages and times in the notations of GlusterFS.
#include "volfiles/option_value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

namespace ashlar {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, lower, lower);
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

template <class Number, class... Base>
std::optional<Number> whole(std::string_view text, Base... base) {
  Number number{};
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, base...);
  if (error != std::errc{} || stop != end) return std::nullopt;
  return number;
}

// A plain decimal like 4.5; no sign, exponent, "inf" or "nan", which from_chars would take.
std::optional<double> decimal(std::string_view text) {
  if (text.empty() || !is_digit(text.front())) return std::nullopt;
  if (!std::ranges::all_of(text, [](char c) { return is_digit(c) || c == '.'; })) {
    return std::nullopt;
  }
  return whole<double>(text);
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
  const std::optional<std::int64_t> number = whole<std::int64_t>(text, base);
  return number && is_negative ? std::optional(-*number) : number;
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, int>, 6> units = {
      {{"KB", 10}, {"MB", 20}, {"GB", 30}, {"TB", 40}, {"PB", 50}, {"B", 0}}};
  int shift = 0;
  for (const auto& [suffix, suffix_shift] : units) {
    if (text.size() <= suffix.size()) continue;
    if (!equal_ignoring_case(text.substr(text.size() - suffix.size()), suffix)) continue;
    shift = suffix_shift;
    text.remove_suffix(suffix.size());
    break;
  }
  if (const std::optional<std::int64_t> number = parse_integer(text); number && *number >= 0) {
    const auto bytes = static_cast<std::uint64_t>(*number);
    if (bytes > (~std::uint64_t{0} >> shift)) return std::nullopt;
    return bytes << shift;
  }
  const std::optional<double> number = decimal(text);
  if (!number) return std::nullopt;
  const double bytes = *number * static_cast<double>(std::uint64_t{1} << shift);
  if (bytes >= 18446744073709551616.0) return std::nullopt;  // 2^64
  return static_cast<std::uint64_t>(bytes);
}

std::optional<double> parse_percent(std::string_view text) {
  if (text.ends_with('%')) text.remove_suffix(1);
  return decimal(text);
}

std::optional<std::uint64_t> parse_time_s(std::string_view text) {
  if (text.empty()) return std::nullopt;
  std::uint64_t unit_s = 1;
  switch (text.back()) {
    case 's':
      break;
    case 'm':
      unit_s = 60;
      break;
    case 'h':
      unit_s = 60 * 60;
      break;
    case 'd':
      unit_s = 24 * 60 * 60;
      break;
    case 'w':
      unit_s = 7 * 24 * 60 * 60;
      break;
    default:
      unit_s = 0;
  }
  if (unit_s != 0) text.remove_suffix(1);
  unit_s = std::max<std::uint64_t>(unit_s, 1);
  const std::optional<std::int64_t> number = parse_integer(text);
  if (!number || *number < 0) return std::nullopt;
  const auto count = static_cast<std::uint64_t>(*number);
  if (count > ~std::uint64_t{0} / unit_s) return std::nullopt;
  return count * unit_s;
}

}  // namespace ashlar
