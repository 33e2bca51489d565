// Parser and printer for `key=value` text files, the format of glusterd's working directory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/result.h"

namespace ashlar::glusterd {

/// Pairs in file order. Keys may repeat; the first one counts for find_value.
using KeyValues = std::vector<std::pair<std::string, std::string>>;

/// Parses `key=value` lines. Empty lines are skipped; the value is everything after the first `=`.
/// errors  inval: a line has no `=` or no key; the message names `file` and the line
Result<KeyValues> parse_key_values(std::string_view text, std::string_view file);

std::string print_key_values(const KeyValues& pairs);

/// The value of `key`, or nullptr. Linear.
const std::string* find_value(const KeyValues& pairs, std::string_view key);

/// Sets `key`: an existing pair keeps its place, a new one comes first.
void set_newest_first(KeyValues& pairs, std::string_view key, std::string_view value);

/// Returns the value of `key` as a decimal number.
/// errors  inval: the key is absent and there is no `fallback`, or the value is not a number or
///         exceeds `maximum`; the message names `file`
Result<std::uint64_t> number_value(const KeyValues& pairs, std::string_view key,
                                   std::string_view file, std::uint64_t maximum = UINT64_MAX,
                                   const std::uint64_t* fallback = nullptr);

}  // namespace ashlar::glusterd
