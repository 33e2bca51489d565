// Scanning of text, for the parsers that core/text/units.h declares. It does not depend on the
// locale.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace ashlar::units {

inline constexpr std::string_view digits = "0123456789", blanks = " \t\r\n",
                                  letters = "abcdefghijklmnopqrstuvwxyz";

/// Removes `prefix` from the start of `rest`, and returns whether it was there.
inline bool take(std::string_view& rest, std::string_view prefix) {
  const bool is_there = rest.starts_with(prefix);
  if (is_there) rest.remove_prefix(prefix.size());
  return is_there;
}

/// Removes and returns the longest prefix of `rest` that consists of `characters`.
inline std::string_view take_any_of(std::string_view& rest, std::string_view characters) {
  const std::string_view taken = rest.substr(0, rest.find_first_not_of(characters));
  rest.remove_prefix(taken.size());
  return taken;
}

inline std::string_view trimmed(std::string_view text) {
  take_any_of(text, blanks);
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

}  // namespace ashlar::units
