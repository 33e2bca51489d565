// Applies server.statedump-path.
#include "glusterfsd/statedump_directory.h"

#include <sys/stat.h>

#include "client/places.h"
#include "core/lane.h"

namespace ashlar {

std::string statedump_directory(const GraphSpec& spec) {
  for (const XlatorSpec& one : spec) {
    const auto path = one.options.find("statedump-path");
    if (one.type == "protocol/server" && path != one.options.end()) return path->second;
  }
  // A host without glusterd does not have it. If this fails, writing the dump reports the error.
  offload([] { ::mkdir(places::statedump_dir, 0755); });
  return places::statedump_dir;
}

}  // namespace ashlar
