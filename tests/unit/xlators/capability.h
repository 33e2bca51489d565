#pragma once

#include <string>

namespace ashlar {

/// A value of security.capability, as `setcap cap_net_raw+ep` writes it.
inline std::string may_use_raw_sockets() {
  return {"\x01\0\0\x02\0\x20\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 20};
}

}  // namespace ashlar
