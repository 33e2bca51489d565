// State transitions of volume bitrot. The refusals have GlusterFS's texts.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "core/text/text_parts.h"
#include "glusterd/state/apply.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

struct BitrotSetting {
  std::string_view verb, key;
  std::string_view values;  ///< Between blanks; empty for a positive number.
};

constexpr BitrotSetting bitrot_settings[] = {
    {"scrub-throttle", "features.scrub-throttle", " lazy normal aggressive "},
    {"scrub-frequency", "features.scrub-freq", " hourly daily weekly biweekly monthly minute "},
    {"signing-time", "features.expiry-time", ""},
    {"signer-threads", "features.signer-threads", ""},
};

bool is_allowed(const BitrotSetting& setting, const std::string& value) {
  if (!setting.values.empty())
    return !value.contains(' ') && setting.values.contains(fmt::format(" {} ", value));
  int number = 0;
  return parse_whole(value, number) && number > 0;
}

Outcome<Void> change_bitrot(VolumeRecord& record, const SetBitrot& command) {
  if (command.verb == "enable" || command.verb == "disable") {
    const bool is_on = command.verb == "enable";
    set_option(record, "features.bitrot", is_on ? "on" : "off");
    set_option(record, "features.scrub", is_on ? "Active" : "Inactive");
    return Void{};
  }
  if (command.verb == "scrub" && (command.value == "pause" || command.value == "resume")) {
    const bool pauses = command.value == "pause";
    if (pauses == is_scrub_paused(record.volume))
      return refuse(
          fmt::format("Scrub is already {}d for volume {}", command.value, command.volume));
    set_option(record, "features.scrub", pauses ? "pause" : "Active");
    return Void{};
  }
  for (const BitrotSetting& setting : bitrot_settings) {
    if (setting.verb != command.verb || !is_allowed(setting, command.value)) continue;
    set_option(record, std::string(setting.key), command.value);
    return Void{};
  }
  return refuse(fmt::format("Invalid {} option for bitrot: {}; see 'gluster volume bitrot help'",
                            command.verb, command.value));
}

}  // namespace

bool is_scrub_paused(const Volume& volume) {
  const auto state = volume.options.find("features.scrub");
  return state != volume.options.end() && state->second == "pause";
}

Outcome<Void> check_bitrot(const Volume& volume, bool must_be_on) {
  if (volume.status != VolumeStatus::started)
    return refuse("Volume is stopped, start volume before executing bit rot command.");
  if (!must_be_on || is_enabled(volume, "features.bitrot")) return Void{};
  return refuse(fmt::format("Bitrot is not enabled on volume {}", volume.name));
}

Outcome<Change> apply_command(ClusterState& state, const SetBitrot& command) {
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  TRY_VOID(check_bitrot(record->volume, command.verb != "enable"));
  TRY_VOID(change_bitrot(*record, command));
  finish_change(*record);
  return Change{.volumes = {command.volume}};
}

}  // namespace ashlar::glusterd
