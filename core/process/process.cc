// The identity of this process and host, with fixed values in the simulator.
#include "core/process.h"

#include <unistd.h>

#include <climits>
#include <fstream>

#include "core/runtime/sim_lane.h"

namespace ashlar {
namespace {

bool is_simulated(const Lane& lane) { return dynamic_cast<const SimLane*>(&lane) != nullptr; }

}  // namespace

std::int32_t process_number(const Lane& lane) { return is_simulated(lane) ? 1 : ::getpid(); }

std::string host_name(const Lane& lane) {
  if (is_simulated(lane)) return "simulated";
  char text[HOST_NAME_MAX + 1] = {};
  ::gethostname(text, sizeof text - 1);
  return text;
}

std::string boot_id(const Lane& lane) {
  if (is_simulated(lane)) return static_cast<const SimLane&>(lane).boot_id();
  std::string text;
  std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), text);
  return text;
}

}  // namespace ashlar
