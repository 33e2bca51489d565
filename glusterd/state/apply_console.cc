// State transitions of the console, its tokens, and the mutes of problems.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "glusterd/state/apply.h"

namespace ashlar::glusterd {

Outcome<Change> apply_command(ClusterState& state, const SwitchConsole& command) {
  ConsoleSettings& console = state.settings.console;
  if (command.port == 0 && !console.is_enabled()) return refuse("the console is not enabled");
  console.port = command.port;
  if (console.tokens.empty()) console.tokens = command.first_tokens;
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const AddConsoleToken& command) {
  constexpr std::size_t name_bytes_max = 64;
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.@";
  const std::string& name = command.token.name;
  if (name.empty() || name.size() > name_bytes_max ||
      name.find_first_not_of(allowed) != std::string::npos)
    return refuse(fmt::format(
        "the name of a token may have up to {} letters, digits and the characters _ - . @",
        name_bytes_max));
  std::vector<ConsoleToken>& tokens = state.settings.console.tokens;
  if (std::ranges::count(tokens, name, &ConsoleToken::name) > 0)
    return refuse(fmt::format(
        "a token named {0} exists; to replace it, first run 'gluster console token remove {0}'",
        name));
  if (tokens.size() >= ConsoleSettings::tokens_max)
    return refuse(fmt::format("the console can have at most {} tokens; remove one that is unused",
                              ConsoleSettings::tokens_max));
  tokens.push_back(command.token);
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const RemoveConsoleToken& command) {
  const auto is_named = [&](const ConsoleToken& token) { return token.name == command.name; };
  if (std::erase_if(state.settings.console.tokens, is_named) == 0)
    return refuse(
        fmt::format("there is no token named {}; see 'gluster console status'", command.name));
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const SetMute& command) {
  const Mute& mute = command.mute;
  const bool is_removal = mute.until_s == 0;
  if (!is_removal && !mute.volume.empty()) TRY_VOID(state.get(mute.volume));
  std::vector<Mute> mutes = state.settings.mutes;
  std::erase_if(mutes, [&](const Mute& one) { return one.until_s <= command.now_s; });
  const auto replaced = std::erase_if(
      mutes, [&](const Mute& one) { return one.code == mute.code && one.volume == mute.volume; });
  if (is_removal && replaced == 0)
    return refuse(fmt::format("{} is not muted for {}; 'gluster health' lists the mutes", mute.code,
                              mute.volume.empty() ? "the whole pool" : "volume " + mute.volume));
  if (!is_removal) mutes.push_back(mute);
  state.settings.mutes = std::move(mutes);
  return Change{.settings = true};
}

}  // namespace ashlar::glusterd
