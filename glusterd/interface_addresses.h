// The addresses of this host's network interfaces.
#pragma once

#include <string>
#include <vector>

namespace ashlar::glusterd {

/// Returns numeric addresses, or none if the kernel does not list them. Blocks briefly.
std::vector<std::string> interface_addresses();

}  // namespace ashlar::glusterd
