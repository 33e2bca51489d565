#pragma once

#include <string>

/// Where a test finds what lies in the source tree and in the build directory. Known to one small object
/// only, so that a compiler cache finds all others in another checkout too.
namespace ashlar::places {

/// The folder of the source tree with this name, as "tests/data/glusterfs-10.3/volfiles".
std::string source(const std::string& inside);
/// The modules of the build directory, as XlatorLoader takes them.
std::string built_xlators();

}  // namespace ashlar::places
