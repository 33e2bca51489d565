// File names are bytes: they may contain control characters, and need not be UTF-8. These functions
// make them fit for terminals and for formats that require UTF-8. See docs/reference/values.md.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ashlar::name_text {

/// Returns the length of the UTF-8 character that begins `text`, or 0 if there is no valid one.
std::size_t character_bytes(std::string_view text);

/// Writes each byte of a control character as a backslash and three octal digits, so that a name
/// cannot forge a line or control the terminal. All other bytes stay as they are.
std::string for_terminal(std::string_view name);
/// As for_terminal, but also escapes backslashes, which makes the result reversible.
std::string for_terminal_reversibly(std::string_view name);

/// Returns valid UTF-8, in which the private-use character U+10FCXX stands for the byte XX. It
/// replaces invalid bytes, and the bytes of characters that XML forbids or that are in this range.
std::string to_unicode(std::string_view name);
/// The inverse of to_unicode.
std::string from_unicode(std::string_view text);

}  // namespace ashlar::name_text
