// Estimates the size of the configuration without encoding it.
#include "glusterd/state/size/state_size.h"

#include <fmt/format.h>

#include "glusterd/state/pool_version.h"

namespace ashlar::glusterd {
namespace {

// The sizes of the JSON objects without their variable strings, after they have been quoted twice.
constexpr std::size_t sent_brick_bytes = 330, sent_limit_bytes = 130, sent_option_bytes = 24,
                      sent_record_bytes = 2000;
// The rest of a message of 16 MiB is left to the members, the settings and the volumes' options.
constexpr std::size_t older_node_bytes_max = std::size_t{14} << 20;
// Encoding a catalog of this many bricks and limits takes about a millisecond.
constexpr std::size_t small_catalog_items_max = 256, items_of_a_record = 6;

std::size_t sent_bytes_of(const Volume& volume, const std::vector<QuotaLimit>& limits) {
  std::size_t bytes = sent_record_bytes;
  for (const Brick& brick : volume.bricks)
    bytes += sent_brick_bytes + brick.host.size() + brick.path.size() + brick.real_path.size() +
             brick.mount_dir.size();
  for (const QuotaLimit& limit : limits)
    bytes += sent_limit_bytes + limit.account.size() + limit.name.size();
  return bytes;
}

}  // namespace

bool has_large_catalog(const ClusterState& state) {
  std::size_t items = 0;
  for (const Snapshot& snapshot : state.snapshot_catalog.list)
    items += items_of_a_record + snapshot.origin.bricks.size() + snapshot.quota_limits->size();
  return items > small_catalog_items_max && pool_version(state) >= large_state_version;
}

std::size_t estimate_sent_bytes(const ClusterState& state) {
  std::size_t bytes = 0;
  for (const auto& [name, record] : state.volumes)
    bytes += sent_bytes_of(record.volume, record.quota_limits);
  for (const Snapshot& snapshot : state.snapshot_catalog.list) {
    bytes += sent_bytes_of(snapshot.origin, snapshot.quota_limits);
    for (const auto& [key, value] : snapshot.options)
      bytes += sent_option_bytes + key.size() + value.size();
  }
  return bytes;
}

Outcome<Void> check_state_size(const ClusterState& state, const Command& command) {
  const bool adds_records = std::holds_alternative<CreateVolume>(command) ||
                            std::holds_alternative<AddBricks>(command) ||
                            std::holds_alternative<BeginSnapshot>(command) ||
                            std::holds_alternative<SetQuotaLimits>(command);
  const std::string older = peers_older_than(state, large_state_version);
  if (!adds_records || older.empty()) return Void{};
  ClusterState next = state;
  // The pool decides whether the command is valid, because this node may lag behind.
  if (!next.apply(command)) return Void{};
  const std::size_t bytes = estimate_sent_bytes(next);
  if (bytes <= older_node_bytes_max || bytes <= estimate_sent_bytes(state)) return Void{};
  return refuse(fmt::format("the pool's configuration would exceed {} MiB, which nodes of an "
                            "earlier release cannot receive. Delete snapshots, or upgrade Ashlar "
                            "and restart glusterd on: {}",
                            older_node_bytes_max >> 20, older),
                cli_protocol::op_errno::not_supported);
}

}  // namespace ashlar::glusterd
