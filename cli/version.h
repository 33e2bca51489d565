// The versions that `gluster --version` prints.
#pragma once

namespace ashlar::cli {

/// Tools read the second word of `--version` and infer the available features from it.
inline constexpr char compatible_version[] = "10.3";
inline constexpr char ashlar_version[] = ASHLAR_VERSION;

}  // namespace ashlar::cli
