// The encodings of text that S3 uses: percent signs, base64, hexadecimal digits and numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::s3 {

/// Encodes all bytes except letters, digits, `-._~` and those in `kept`.
std::string percent_encode(std::string_view bytes, std::string_view kept = {});
/// Returns nothing if a percent sign is not followed by two hexadecimal digits. `+` stays.
std::optional<std::string> percent_decode(std::string_view text);

std::string to_base64(std::string_view bytes);
/// Returns nothing unless the text is padded base64 without blanks.
std::optional<std::string> from_base64(std::string_view text);

/// Returns lowercase digits.
std::string to_hex(std::string_view bytes);
std::optional<std::string> from_hex(std::string_view text);

/// Reads digits without a sign or blanks. Returns nothing if the number exceeds 2^63 - 1, so that
/// the sum of two results cannot overflow.
std::optional<std::uint64_t> parse_number(std::string_view text, int base = 10);
/// Reads a decimal number that may be negative.
std::optional<std::int64_t> parse_signed(std::string_view text);

/// Changes ASCII letters only.
std::string lowercase(std::string_view text);
/// Removes spaces and tabs from both ends.
std::string_view trim(std::string_view text);
/// Returns all pieces between separators, also the empty ones.
std::vector<std::string_view> split(std::string_view text, char separator);
/// Returns the trimmed items of a comma-separated list, without the empty ones.
std::vector<std::string_view> list_items(std::string_view text);

bool is_control(char byte);
bool has_control(std::string_view text);
/// Whether the text can be the name of an HTTP header.
bool is_token(std::string_view text);
/// Returns the number of characters, or nothing if the text is not UTF-8.
std::optional<std::size_t> utf8_length(std::string_view text);
/// Returns "line 3, column 7" for an offset in a document.
std::string place_of(std::string_view document, std::size_t offset);
/// Returns a message for the author of a document that is not UTF-8, or that has a NUL.
std::optional<std::string> why_not_utf8(std::string_view document);

}  // namespace ashlar::s3
