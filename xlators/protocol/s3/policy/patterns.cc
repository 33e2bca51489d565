// Matches wildcards.
#include "xlators/protocol/s3/policy/patterns.h"

#include <algorithm>
#include <optional>

namespace ashlar::s3 {
namespace {

/// Returns the offset of the UTF-8 character after the one at `at`.
std::size_t next_character(std::string_view text, std::size_t at) {
  ++at;
  while (at < text.size() && (text[at] & 0xc0) == 0x80) ++at;
  return at;
}

}  // namespace

// After a mismatch, only the last star needs to take more of the text.
bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::optional<std::size_t> after_star;
  std::size_t in_pattern = 0, in_text = 0, star_end = 0;
  while (in_text < text.size()) {
    const bool has_more = in_pattern < pattern.size();
    if (has_more && pattern[in_pattern] == '*') {
      after_star = ++in_pattern;
      star_end = in_text;
    } else if (has_more && (pattern[in_pattern] == '?' || pattern[in_pattern] == text[in_text])) {
      in_text = pattern[in_pattern++] == '?' ? next_character(text, in_text) : in_text + 1;
    } else if (after_star) {
      in_pattern = *after_star;
      in_text = star_end = next_character(text, star_end);
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == pattern.npos;
}

bool matches_below(std::string_view pattern, std::string_view prefix) {
  for (std::size_t i = 0; i < std::min(pattern.size(), prefix.size()); ++i) {
    if (pattern[i] == '*') return true;
    if (pattern[i] != '?' && pattern[i] != prefix[i]) return false;
  }
  return pattern.size() > prefix.size();
}

}  // namespace ashlar::s3
