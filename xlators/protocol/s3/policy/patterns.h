// The patterns in a bucket policy: texts with wildcards.
#pragma once

#include <string_view>

namespace ashlar::s3 {

/// In the pattern, `*` stands for any text and `?` for one character.
bool matches_pattern(std::string_view pattern, std::string_view text);
/// Whether the pattern matches some text that begins with `prefix` and is longer.
bool matches_below(std::string_view pattern, std::string_view prefix);

}  // namespace ashlar::s3
