// Escapes untrusted text for the log.
#pragma once

#include <string>
#include <string_view>

namespace ashlar {

/// The text with each control character written as \xNN. File names and strings from peers may
/// contain any byte; escaped, they can neither start a line of a log nor control a terminal.
std::string escape_for_log(std::string_view text);

}  // namespace ashlar
