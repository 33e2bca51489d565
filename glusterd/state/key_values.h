// Text files of `key=value` lines, which is what everything in glusterd's directory is made of.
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

/// Reads `key=value` lines; empty lines are skipped, the value is all after the first `=`.
/// errors  inval: a line without `=` or without a key; names `file` and the line
/// source  `spec/glusterd.md` §2
Result<KeyValues> parse_key_values(std::string_view text, std::string_view file);

std::string print_key_values(const KeyValues& pairs);

/// The value of `key`, or nullptr. Linear.
const std::string* find_value(const KeyValues& pairs, std::string_view key);

/// Sets `key`: an existing pair keeps its place, a new one comes first.
void set_newest_first(KeyValues& pairs, std::string_view key, std::string_view value);

/// Decimal number of `key`.
/// errors  inval: absent and no `fallback`, not a number, above `maximum`; names `file`
Result<std::uint64_t> number_value(const KeyValues& pairs, std::string_view key,
                                   std::string_view file, std::uint64_t maximum = UINT64_MAX,
                                   const std::uint64_t* fallback = nullptr);

}  // namespace ashlar::glusterd
