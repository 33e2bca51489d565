// Reads configuration files as editors save them.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar {

/// The text after its UTF-8 byte order mark, if it has one.
/// errors  inval: the text is UTF-16
Result<std::string_view> without_byte_order_mark(std::string_view text, std::string_view file_name);

/// The text without leading and trailing blanks, tabs and line ends.
std::string_view trim_blanks(std::string_view text);

/// The contents of a volfile, which may also be a pipe. Blocks.
/// errors  those of open(2) and read(2) · toobig: longer than volfile_bytes_max
Result<std::string> read_volfile_text(const std::string& path);

}  // namespace ashlar
