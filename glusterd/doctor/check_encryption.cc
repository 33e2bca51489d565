// Doctor check of storage.require-encryption: local bricks and spares that are not on dm-crypt.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/doctor/checks.h"
#include "glusterd/services/disk_encryption.h"
#include "glusterd/spares/spares.h"

namespace ashlar::glusterd {
namespace {

/// The local bricks and spares whose disks respond. Other checks report the rest. Suspends.
std::vector<Brick> responsive_directories(Services& services, const NodeFacts& facts,
                                          const Volume& volume) {
  std::vector<Brick> found;
  for (const BrickFacts& one : facts.bricks)
    if (const Brick* brick = find_brick(volume, one.name); brick != nullptr && one.disk)
      found.push_back(*brick);
  const std::vector<Brick> spares = services.cluster.state().settings.spares_of(volume.name);
  for (const Brick& spare : spares)
    if (services.bricks.is_local(spare) && services.feature<Spares>().examine(spare.path))
      found.push_back(spare);
  return found;
}

}  // namespace

void check_encryption(Services& services, const NodeFacts& facts, Findings& all) {
  std::vector<Volume> volumes;  // copies, because the checks suspend
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (requires_encryption(record.volume)) volumes.push_back(record.volume);
  bool has_checked = false;
  for (const Volume& volume : volumes)
    for (const Brick& brick : responsive_directories(services, facts, volume)) {
      // Without a volume id, the disk is locked or not mounted, and the path leads to another one.
      if (!offload([&] { return has_volume_id(brick.path); })) continue;
      has_checked = true;
      const Outcome<Void> checked = offload([&] { return check_encrypted_directory(brick.path); });
      if (checked) continue;
      all.about(volume.name)
          .problem(coded("brick-unencrypted"),
                   fmt::format("volume {} requires encryption, but {} lacks it: {}", volume.name,
                               brick_name(brick), checked.error().text),
                   "Move it to a LUKS device with 'gluster volume replace-brick', or with "
                   "'add-brick' and 'remove-brick start' if it has no redundancy. Erase the old "
                   "disk only when the heal or the migration has completed");
    }
  if (has_checked) all.otherwise_good("encryption", "the bricks that require encryption have it");
}

}  // namespace ashlar::glusterd
