// JSON whose strings may contain any bytes, as file names do. The JSON library accepts only UTF-8,
// so use these functions in place of its dump() and parse(). Valid UTF-8 is not changed.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace ashlar::json_bytes {

/// Serializes for users and their programs. An invalid byte XX becomes the lone surrogate \udcXX,
/// as in Python's "surrogateescape".
/// indent  blanks for each level; -1 gives one line
std::string print(const nlohmann::json& document, int indent = -1);
std::string print(const nlohmann::ordered_json& document, int indent = -1);

/// Serializes for Ashlar's own processes and files. Earlier releases refuse a whole document that
/// has a lone surrogate, so an invalid byte XX becomes the pair \udbff\udcXX, which they read as
/// U+10FCXX. That character itself is never written as an escape.
std::string encode(const nlohmann::json& document);

/// Parses JSON, and restores the bytes that print() or encode() have escaped. Returns a discarded
/// value if the text is invalid, or nested so deeply that copying it would overflow the stack.
nlohmann::json parse(std::string_view text);

/// Whether `text` contains an escaped byte.
bool has_escaped_bytes(std::string_view text);

}  // namespace ashlar::json_bytes
