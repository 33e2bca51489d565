// Decides where the recycle daemon runs. It is a client without a mount point.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/recycle/recycle.h"
#include "glusterd/services/brick_directory.h"
#include "protocol/recycle.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// Whether this local brick has a recycle bin. Suspends.
bool has_recycle_bin(const Brick& brick) {
  const std::string path = fmt::format("{}/{}", brick.path, recycle::root_name);
  return offload([&] {
    const Gfid gfid = read_gfid_in(brick.path, path);
    return !gfid.is_null() && recycle::is_bin(gfid);
  });
}

}  // namespace

bool uses_recycle_bin(const Volume& volume, const Brick& brick) {
  return keeps_deletions(volume) || has_recycle_bin(brick);
}

VolumeDaemons::Kind recycle_daemon(const Settings& settings, const Bricks& bricks) {
  const auto names = [&settings](const std::string& volume) {
    return daemon_names(settings, "recycle daemon", std::string(recycle::daemon_name),
                        {.volume = volume});
  };
  const auto command_line = [&settings](const Volume&, const ServiceNames& service) {
    std::vector<std::string> words = daemon_command_line(settings, service);
    words.push_back(fmt::format("--client-pid={}", pids::translator));
    return words;
  };
  const auto is_wanted = [&bricks](const Volume& volume) {
    // The bin of a geo-replication secondary follows that of its primary.
    if (is_enabled(volume, "features.read-only")) return false;
    // A brick that was down may lack the bin, so each node with a part of it helps to empty it.
    if (volume.options.contains("features.recycle-days") && !keeps_deletions(volume))
      return std::ranges::any_of(bricks.local_bricks(volume), has_recycle_bin);
    const std::vector<Brick> reachable = bricks.reachable_bricks(volume);
    return !reachable.empty() && bricks.is_local(reachable.front()) &&
           (keeps_deletions(volume) || has_recycle_bin(reachable.front()));
  };
  return {.names = names, .command_line = command_line, .is_wanted = is_wanted, .is_polled = true};
}

}  // namespace ashlar::glusterd
