// Reads the JSON documents that people write, and says where they are wrong.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {

/// Also refuses two members of one name, of which the JSON library would keep only the last.
/// errors  `code`, with the line, the column and the cause
Result<nlohmann::json> parse_json(std::string_view text, const Code& code);

}  // namespace ashlar::s3
