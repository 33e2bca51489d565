// The leader's loop, which times outages and starts replacements, and the examination of disks.
#include "glusterd/spares/spares.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "glusterd/services/brick_directory.h"
#include "glusterd/spares/node_questions.h"
#include "glusterd/spares/safety.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos outage_poll_interval = std::chrono::seconds(2);
constexpr Nanos replacement_retry_min = std::chrono::seconds(5);
constexpr Nanos examination_timeout = std::chrono::seconds(5);

/// Blocks.
Outcome<DirectoryFacts> read_directory_facts(const std::string& path) {
  TRY(const DirectoryContents contents, or_refuse(read_directory_contents(path)));
  const Result<BrickXattrs> xattrs = BrickXattrs::of_root(path);
  const bool has_served = xattrs ? xattrs->get(path, "trusted.gfid", nullptr, 0) >= 0
                                 : is_of_unknown_form(xattrs.error());
  const FileSystemFacts space = file_system_of(path);
  return DirectoryFacts{.is_empty = contents.names.empty() && !has_served,
                        .is_reserved = has_volume_id(path),
                        .bytes_free = space.bytes_free,
                        .bytes_used = space.bytes_total - space.bytes_free};
}

std::vector<Volume> volumes_to_watch(const Services& services) {
  std::vector<Volume> volumes;
  if (!services.pool.is_leader()) return volumes;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started && spare_after(record.volume).count() > 0)
      volumes.push_back(record.volume);
  return volumes;
}

}  // namespace

void Spares::close() {
  begin_closing();
  nursery_.close();
}

void Spares::supervise() {
  if (is_closing_) return;
  nursery_.spawn([this] {
    while (this_fiber::sleep_for(outage_poll_interval) != Wake::canceled) {
      const std::vector<Volume> volumes = volumes_to_watch(services_);
      std::erase_if(outages_, [&](const auto& entry) {
        return std::ranges::find(volumes, entry.first, &Volume::name) == volumes.end();
      });
      for (const Volume& volume : volumes) watch(services_, volume);
    }
  });
}

// Only the fiber of supervise() changes outages_, so references into it survive a suspension.
void Spares::watch(Services& services, const Volume& volume) {
  const std::map<std::string, BrickState> states = brick_states(services, volume, volume.bricks);
  std::map<std::string, Outage>& outages = outages_[volume.name];
  std::erase_if(outages, [&](const auto& entry) {
    return !states.contains(entry.first) || states.at(entry.first) == BrickState::online ||
           states.at(entry.first) == BrickState::unknown;
  });
  for (const Brick& brick : volume.bricks) {
    const std::string name = brick_name(brick);
    const BrickState state = states.at(name);
    if (state == BrickState::online || state == BrickState::unknown) continue;
    const Nanos now = services.lane.now();
    Outage& outage = outages.try_emplace(name, Outage{.since = now}).first->second;
    if (services.cluster.state().settings.of_node(brick.node).is_in_maintenance) {
      outage = {.since = now, .obstacle = fmt::format("{} is in maintenance", brick.host)};
      continue;
    }
    if (now < outage.since + spare_after(volume)) {
      outage.obstacle.clear();
      continue;
    }
    if (now < outage.next_attempt) continue;
    const Outcome<Void> replaced = replace(services, volume, brick);
    if (replaced) {
      outages.erase(name);
      return;  // `volume` is out of date now
    }
    if (std::exchange(outage.obstacle, replaced.error().text) != replaced.error().text)
      log_.warning("brick {} of volume {} is not replaced by a spare: {}", name, volume.name,
                   outage.obstacle);
    // An attempt can read a long heal index, so attempts take at most a fifth of the time.
    const Nanos end = services.lane.now();
    outage.next_attempt = end + std::max(replacement_retry_min, 4 * (end - now));
  }
}

Outcome<Void> Spares::replace(Services& services, const Volume& volume, const Brick& brick) {
  const std::uint64_t catch_ups = services.cluster.state().settings.of_node(brick.node).catch_ups;
  TRY(const Brick spare, plan_replacement(services, volume, brick));
  if (!services.pool.is_leader()) return refuse("another node leads the pool now");
  const cli_protocol::Reply reply = services.run_command(
      {.op = std::string(cli_protocol::op::volume_use_spare),
       .args = {{"volname", volume.name},
                {"source", brick_name(brick)},
                {"target", brick_name(spare)},
                {"version", volume.version},
                {"catch_ups", catch_ups}},
       .command = fmt::format("(automatic) volume replace-brick {} {} {}", volume.name,
                              brick_name(brick), brick_name(spare))});
  if (reply.op_ret != 0) return refuse(reply.op_errstr);
  log_.warning("brick {} of volume {} was replaced by the spare {}", brick_name(brick), volume.name,
               brick_name(spare));
  if (const std::string copies = stored_copies_warning(services.cluster.state(), {brick});
      !copies.empty())
    log_.warning("{}", copies);
  return Void{};
}

Outcome<DirectoryFacts> Spares::examine(const std::string& path) {
  const auto [entry, is_new] = examinations_.try_emplace(path);
  if (is_new) entry->second = std::make_shared<std::optional<Outcome<DirectoryFacts>>>();
  const auto result = entry->second;
  if (is_new) {
    nursery_.spawn([this, path, result] {
      result->emplace(offload([&] { return read_directory_facts(path); }));
      examinations_.erase(path);
      examined_.notify_all();
    });
  }
  examined_.wait_until([&] { return result->has_value(); },
                       Lane::current().now() + examination_timeout);
  return result->value_or(refuse(fmt::format("the disk of {} does not respond", path)));
}

}  // namespace ashlar::glusterd
