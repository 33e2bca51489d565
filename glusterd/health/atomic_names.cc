// The configuration of a set, its bricks and its clients can each rule out atomic changes of names.
#include "glusterd/health/atomic_names.h"

#include <fmt/format.h>

#include "glusterd/health/volume_health.h"
#include "glusterd/state/write_quorum.h"
#include "volfiles/has_lead.h"

namespace ashlar::glusterd {

std::string why_names_are_not_atomic(const Volume& volume, const std::vector<PoolMember>& members,
                                     std::span<const Brick> set) {
  if (volume.type != VolumeType::replicate && volume.type != VolumeType::disperse) return "";
  if (parse_boolean(effective_value(volume, "debug.name-records")) == false)
    return "debug.name-records is off";
  const bool needs_lead = has_lead(volume, geometry_of(volume, set.front()));
  if (!needs_lead && volume.thin_arbiters.empty() && 2 * write_quorum(volume) <= std::ssize(set))
    return "cluster.quorum-type does not require a majority of the replicas";
  std::string glusterfs_client;
  for (const Brick& brick : set) {
    const BrickReport report = find_brick_report(members, volume, brick);
    if (report.state == "online" && !report.keeps_name_records)
      return fmt::format("brick {} keeps no records of changed names", brick_name(brick));
    if (report.state == "online" && needs_lead && !report.lead.is_paired)
      return fmt::format("brick {} has not met its partner", brick_name(brick));
    if (!report.older_clients.empty()) glusterfs_client = report.older_clients.front();
  }
  if (glusterfs_client.empty()) return "";
  return fmt::format("a {} runs GlusterFS", glusterfs_client);
}

}  // namespace ashlar::glusterd
