// Changes of options that other handlers make. Both functions suspend.
#pragma once

#include <string>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Does what `volume set` does, with its checks and hooks, and returns its reply.
Outcome<Json> set_options(Services& services, const std::string& volume, const KeyValues& typed);

/// Stores the unstored_access_options() of the volume.
Outcome<Void> store_access_options(Services& services, const std::string& volume);

}  // namespace ashlar::glusterd
