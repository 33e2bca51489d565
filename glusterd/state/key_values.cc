// Parses and prints `key=value` files.
#include "glusterd/state/key_values.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/text/text_parts.h"

namespace ashlar::glusterd {

Result<KeyValues> parse_key_values(std::string_view text, std::string_view file) {
  KeyValues pairs;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = take_until(text, '\n');
    if (line.empty()) continue;
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      return fail(Errno::inval, "glusterd",
                  fmt::format("{}, line {}: '{}' is not KEY=VALUE; correct that line, or restore "
                              "the file from a backup of this node",
                              file, number, line.substr(0, 80)));
    }
    pairs.emplace_back(line.substr(0, equals), line.substr(equals + 1));
  }
  return pairs;
}

std::string print_key_values(const KeyValues& pairs) {
  std::string text;
  for (const auto& [key, value] : pairs) text.append(key).append("=").append(value).append("\n");
  return text;
}

const std::string* find_value(const KeyValues& pairs, std::string_view key) {
  const auto found = std::ranges::find(pairs, key, &KeyValues::value_type::first);
  return found == pairs.end() ? nullptr : &found->second;
}

void set_newest_first(KeyValues& pairs, std::string_view key, std::string_view value) {
  const auto found = std::ranges::find(pairs, key, &KeyValues::value_type::first);
  if (found != pairs.end()) {
    found->second = value;
  } else {
    pairs.emplace(pairs.begin(), key, value);
  }
}

Result<std::uint64_t> number_value(const KeyValues& pairs, std::string_view key,
                                   std::string_view file, std::uint64_t maximum,
                                   const std::uint64_t* fallback) {
  const std::string* text = find_value(pairs, key);
  if (text == nullptr) {
    if (fallback != nullptr) return *fallback;
    return fail(Errno::inval, "glusterd", fmt::format("{}: the line {}=… is missing", file, key));
  }
  std::uint64_t number = 0;
  if (!parse_whole(*text, number) || number > maximum) {
    return fail(Errno::inval, "glusterd",
                fmt::format("{}: {}={} is not a number from 0 to {}", file, key, *text, maximum));
  }
  return number;
}

}  // namespace ashlar::glusterd
