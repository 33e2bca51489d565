// Finds out from /proc whether a thread belongs to a process or to one of its descendants.
#pragma once

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <span>
#include <string>
#include <vector>

namespace ashlar::fuse {

struct ProcessIds {
  std::int32_t process = 0, parent = 0;  ///< 0 if /proc does not show the thread.

  /// Blocks.
  static ProcessIds of_thread(std::int32_t thread) {
    ProcessIds ids;
    std::ifstream status("/proc/" + std::to_string(thread) + "/status");
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with("Tgid:")) ids.process = std::stoi(line.substr(sizeof "Tgid"));
      if (line.starts_with("PPid:")) ids.parent = std::stoi(line.substr(sizeof "PPid"));
    }
    return ids;
  }
};

/// Whether `thread` belongs to the process of one of `others`, or to a descendant. The descendants
/// of the first process do not count, because all processes are. Blocks.
inline bool descends_from(std::int32_t thread, std::span<const std::int32_t> others) {
  std::vector<std::int32_t> processes;
  for (const std::int32_t other : others) processes.push_back(ProcessIds::of_thread(other).process);
  for (ProcessIds ids = ProcessIds::of_thread(thread); ids.process != 0;
       ids = ProcessIds::of_thread(ids.parent)) {
    if (std::ranges::contains(processes, ids.process)) return true;
    if (ids.parent <= 1) break;
  }
  return false;
}

}  // namespace ashlar::fuse
