// Turns settings as administrators type or save them into the forms that validate_option accepts.
//
// Every node of a pool validates a committed setting again, and so does a later release that
// replays the journal. More spellings and stricter rules therefore apply here, before the commit.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "volfiles/volume_options.h"

namespace ashlar {

inline constexpr std::size_t option_key_bytes_max = 255;
inline constexpr std::size_t option_value_bytes_max = std::size_t{64} << 10;

/// Rewrites "1G" as "1GB", "warning" as "WARNING" and the like. A setting that is valid as typed
/// stays as it is. The result still needs validation.
/// errors  inval: the key or the value is too long, a path or a pattern contains a blank, or the
///         value is not the size, duration or percentage that the option needs
Result<OptionSetting> respell_setting(std::string_view key, std::string_view value);

/// Parses an option group: lines of KEY=VALUE, comments and blank lines.
/// errors  inval, with the line
Result<std::vector<OptionSetting>> parse_option_group(std::string_view text,
                                                      std::string_view file_name);

}  // namespace ashlar
