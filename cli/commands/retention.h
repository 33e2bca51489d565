// Questions before a change of settings that deletes retained data: entries of the recycle bin,
// records of the change journal, or snapshots. They are asked only in an interactive session.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// Holds a refusal if the user has declined, or if glusterd has not reported the current setting.
using Confirmed = std::expected<void, Refusal>;

/// For `volume set`. `key` and `value` are as typed.
Confirmed confirm_option_retention(Session& session, const std::string& volume,
                                   std::string_view key, std::string_view value);
/// For `volume reset`. An empty `key` stands for all options.
Confirmed confirm_reset_retention(Session& session, const std::string& volume,
                                  std::string_view key);
/// For `snapshot schedule`. `keep` has the new count of each rule.
Confirmed confirm_snapshot_retention(Session& session, const std::string& volume,
                                     const nlohmann::json& keep);

}  // namespace ashlar::cli
