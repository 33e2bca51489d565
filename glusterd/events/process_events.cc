// Derives the missing fields of an event from its other fields and from the configuration.
#include "glusterd/events/process_events.h"

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <string>

#include "core/call.h"

namespace ashlar::glusterd {
namespace {

std::int32_t client_pid_of(const VolfileId& sender) {
  if (sender.kind == VolfileKind::self_heal) return pids::self_heal;
  return sender.kind == VolfileKind::rebalance ? pids::rebalance : 0;
}

/// "HOST:PORT" of the local brick at `path`, or an empty string.
std::string address_of_brick(const Cluster& cluster, const Volume& volume,
                             const std::string& path) {
  for (const Brick& brick : volume.bricks)
    if (brick.path == path && brick.node == cluster.state().node)
      return fmt::format("{}:{}", brick.host, cluster.port_of(volume.name, brick));
  return "";
}

}  // namespace

void add_classic_fields(Report& report, const Cluster& cluster, const Volume& volume,
                        const VolfileId& sender) {
  const std::string& name = report.name;
  std::map<std::string, std::string>& fields = report.fields;
  if (name.starts_with("AFR_")) fields["client-pid"] = std::to_string(client_pid_of(sender));
  if (name == "AFR_SPLIT_BRAIN") {
    fields.try_emplace("type", "unknown");
    fields.try_emplace("file", fields["gfid"]);
  } else if (name.starts_with("AFR_")) {
    fields[" subvol"] = fields["subvol"];  // GlusterFS's key begins with a blank
  } else if (name == "BITROT_BAD_FILE") {
    fields.try_emplace("path", fmt::format("<gfid:{}>", fields["gfid"]));
  } else if (name == "POSIX_HEALTH_CHECK_FAILED") {
    fields.try_emplace("op", "health_check");
    fields.try_emplace("path", fields["brick"] + "/.glusterfs/health_check");
  } else if (name.starts_with("CLIENT_")) {
    fields["server_identifier"] = address_of_brick(cluster, volume, fields["brick_path"]);
  }
}

}  // namespace ashlar::glusterd
