#pragma once

#include <filesystem>

#include "tests/unit/xlators/cluster/common/sim_group.h"

// What waits for heal on simulated bricks, and the daemon that does it.
namespace ashlar {

/// Objects in the brick's index, by gfid, and changed names.
inline std::vector<std::string> index_of(const std::string& brick) {
  std::vector<std::string> entries;
  const std::string base = brick + "/.glusterfs/indices/";
  for (const std::string kind : {"xattrop", "dirty", "entry-changes"}) {
    if (!std::filesystem::exists(base + kind)) continue;
    for (const auto& entry : std::filesystem::directory_iterator(base + kind)) {
      const std::string name = entry.path().filename();
      if (!name.starts_with(kind + "-")) entries.push_back(kind + "/" + name);
    }
  }
  return entries;
}

/// What heal has set aside on the brick.
inline bool has_anonymous_inodes(const std::string& brick) {
  for (const auto& entry : std::filesystem::directory_iterator(brick))
    if (entry.path().filename().string().starts_with(".glusterfs-anonymous-inode-") &&
        !std::filesystem::is_empty(entry))
      return true;
  return false;
}

/// The heal daemon's graph, until the bricks' indices name nothing any more, and nothing is set aside.
inline void heal_all(SimGroup& group) {
  auto daemon =
      group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
  bool has_entries = true;
  for (int second = 0; second < 30 && has_entries; ++second) {
    this_fiber::sleep_for(std::chrono::seconds(1));
    has_entries = false;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      has_entries = has_entries || !index_of(group.path(brick)).empty() ||
                    has_anonymous_inodes(group.path(brick));
  }
  daemon->stop();
}

}  // namespace ashlar
