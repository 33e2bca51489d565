// Line editing at a terminal: history, and completion of command words.
#pragma once

#include <string>

namespace ashlar::cli {

/// Makes Tab complete the next word of the grammar. Call once, before the first line is read.
void prepare_line_editor();
/// Puts a line that is not blank into the history.
void remember_line(const std::string& line);

}  // namespace ashlar::cli
