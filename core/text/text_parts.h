// Splits text at separators, and reads the numbers in it. It does not depend on the locale.
#pragma once

#include <algorithm>
#include <charconv>
#include <ranges>
#include <string_view>
#include <vector>

namespace ashlar {

/// Returns the text before the first `separator`, and removes both from `text`.
inline std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

/// The parts before, between and after the separators. An empty text has none.
template <class Part = std::string_view>
std::vector<Part> split_at(std::string_view text, char separator) {
  std::vector<Part> parts;
  for (const auto part : std::views::split(text, separator))
    parts.emplace_back(part.begin(), part.end());
  return parts;
}

/// As split_at(), without the empty parts.
template <class Part = std::string_view>
std::vector<Part> nonempty_parts(std::string_view text, char separator) {
  std::vector<Part> parts = split_at<Part>(text, separator);
  std::erase(parts, "");
  return parts;
}

/// Removes a number from the start of `text`. Returns false if there is none that fits the type.
template <class Number>
bool take_number(std::string_view& text, Number& number, int base = 10) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc()) return false;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return true;
}

/// As take_number(), if the number must be all of `text`.
template <class Number>
bool parse_whole(std::string_view text, Number& number, int base = 10) {
  return take_number(text, number, base) && text.empty();
}

}  // namespace ashlar
