// The checks of `volume set` that run once, on the node that receives the command.
#pragma once

#include <string_view>

#include "glusterd/state/command_error.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

/// Returns the setting in the spelling to commit. It refuses features that are not built, and
/// values that fit the option's type but on which a brick or a connection would fail. Unknown keys
/// and values of the wrong type pass, because applying the command reports those. Suspends.
Outcome<OptionSetting> admit_setting(std::string_view key, std::string_view value);

}  // namespace ashlar::glusterd
