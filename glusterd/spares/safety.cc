// Checks the volume, the remaining bricks and the spares before an automatic replacement.
#include "glusterd/spares/safety.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "glusterd/commands/checks/encryption.h"
#include "glusterd/commands/checks/failure_domains.h"
#include "glusterd/heal/giving_up.h"
#include "glusterd/spares/node_questions.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// A node that is cut off needs a few seconds to notice it and to stop its bricks.
constexpr std::chrono::seconds spare_after_min(10);

std::vector<Brick> other_bricks_of_set(const Volume& volume, const Brick& brick) {
  for (const std::span<const Brick> set : brick_sets(volume)) {
    std::vector<Brick> others(set.begin(), set.end());
    if (std::erase(others, brick) > 0) return others;
  }
  return {};
}

bool is_node_connected(const Services& services, const Brick& brick) {
  const std::optional<Pool::Node> node = services.pool.find(brick.node);
  return services.bricks.is_local(brick) || (node && node->is_connected);
}

Outcome<Void> check_pool_is_ready(const Services& services, const Volume& volume) {
  if (!is_self_heal_enabled(volume))
    return refuse(fmt::format(
        "self-heal is disabled, so a spare would stay empty; run 'gluster volume heal {} enable'",
        volume.name));
  if (std::ranges::any_of(volume.bricks, &Brick::is_decommissioned))
    return refuse("a remove-brick task has not been committed or stopped");
  const std::size_t nodes = services.pool.others().size() + 1;
  if (nodes > 1 &&
      is_quorum(nodes / 2, nodes,
                find_value(services.cluster.state().options, "cluster.server-quorum-ratio")))
    return refuse(
        "cluster.server-quorum-ratio lets bricks run on nodes that are cut off; set it above 50%");
  return Void{};
}

// Each brick with data holds as much as the spare will, so the emptiest file system is the best
// estimate. An arbiter stores no data.
Outcome<std::uint64_t> bytes_to_heal(Services& services, const Volume& volume, const Brick& lost) {
  if (is_arbiter(volume, lost)) return 0;
  std::uint64_t bytes = UINT64_MAX;
  for (const Brick& brick : other_bricks_of_set(volume, lost)) {
    if (is_arbiter(volume, brick)) continue;
    TRY(const DirectoryFacts facts, examine_directory(services, volume, brick));
    bytes = std::min(bytes, facts.bytes_used);
  }
  return bytes;
}

Outcome<Void> check_spare_fits(Services& services, const Volume& volume, const Brick& lost,
                               const Brick& spare, std::uint64_t bytes) {
  if (services.cluster.state().settings.of_node(spare.node).is_in_maintenance)
    return refuse("its node is in maintenance");
  TRY_VOID(check_replacement_place(services.cluster.state(), volume, lost, spare));
  TRY(const DirectoryFacts facts, examine_directory(services, volume, spare));
  if (!facts.is_reserved) return refuse("its directory has no volume id; is its disk mounted?");
  if (!facts.is_empty) return refuse("its directory is not empty");
  if (facts.bytes_free < bytes) return refuse("its file system has too little free space");
  return check_bricks_encrypted(services, volume, {spare});
}

Outcome<Brick> choose_spare(Services& services, const Volume& volume, const Brick& lost) {
  const std::vector<Brick> spares = services.cluster.state().settings.spares_of(volume.name);
  if (spares.empty())
    return refuse(fmt::format(
        "the volume has no spare; run 'gluster volume spare {} add HOST:/PATH'", volume.name));
  TRY(const std::uint64_t bytes, bytes_to_heal(services, volume, lost));
  std::vector<std::string> reasons;
  for (const Brick& spare : spares) {
    const Outcome<Void> fits = check_spare_fits(services, volume, lost, spare, bytes);
    if (fits) return spare;
    reasons.push_back(fmt::format("{}: {}", brick_name(spare), fits.error().text));
  }
  return refuse(fmt::format("no spare is suitable ({})", fmt::join(reasons, "; ")));
}

/// volume  has one geometry
Outcome<Void> check_sets_may_use_spares(const Volume& volume) {
  if (volume.type == VolumeType::disperse) return Void{};
  if (volume.type != VolumeType::replicate || volume.replica < 3)
    return refuse(fmt::format(
        "spares need a dispersed volume or at least three replicas. In volume {}, the brick that "
        "fails can be the only one with an acknowledged write",
        volume.name));
  const std::string quorum = effective_value(volume, "cluster.quorum-type");
  const std::int64_t count =
      parse_integer(effective_value(volume, "cluster.quorum-count")).value_or(0);
  if (quorum == "auto" || (quorum == "fixed" && count > std::int64_t{volume.replica / 2}))
    return Void{};
  return refuse(fmt::format(
      "spares need writes to reach a majority; run 'gluster volume set {} cluster.quorum-type "
      "auto'",
      volume.name));
}

}  // namespace

Outcome<Void> check_may_use_spares(const Volume& volume) {
  Outcome<Void> suitable = Void{};
  for (const Volume& part : uniform_parts(volume)) {
    suitable = check_sets_may_use_spares(part);
    if (suitable) break;
  }
  return suitable;
}

Outcome<Void> check_spare_after(const Services& services, const Volume& before,
                                const Volume& after) {
  if (spare_after(after).count() == 0) return Void{};
  if (spare_after(after) < spare_after_min)
    return refuse("cluster.spare-after must be 0, or at least 10 seconds");
  if (const Outcome<Void> suitable = check_may_use_spares(after); !suitable)
    return refuse(fmt::format("cluster.spare-after must be 0: {}", suitable.error().text));
  if (spare_after(before).count() > 0 ||
      services.bricks.reachable_bricks(after).size() == after.bricks.size())
    return Void{};
  return refuse(
      "cluster.spare-after can be turned on only while every node of the volume is connected; see "
      "'gluster peer status'. For a brick that is already lost, use 'gluster volume replace-brick'",
      cli_protocol::op_errno::node_down);
}

Outcome<Void> check_only_loss(Services& services, const Volume& volume, const Brick& lost) {
  std::vector<Brick> set = other_bricks_of_set(volume, lost);
  set.push_back(lost);
  for (const auto& [name, state] : brick_states(services, volume, set)) {
    if (name != brick_name(lost)) {
      if (state == BrickState::online) continue;
      return refuse(fmt::format("{}, in the same set, is not online either", name));
    }
    if (state == BrickState::stopped)
      return refuse(
          "glusterd has stopped it, for example for reset-brick; finish that, or start it with "
          "'gluster volume start VOLUME force'");
    if (state != BrickState::offline) return refuse("it may be online again");
  }
  return is_node_connected(services, lost) ? Void{} : confirm_isolation(services, volume, lost);
}

Outcome<Void> check_can_be_stopped(Services& services, const Volume& volume, const Brick& old) {
  if (is_node_connected(services, old)) return Void{};
  const auto reaches = [&](const Brick& survivor) {
    return Outcome<bool>(is_reached_by_heal(services, volume, old, survivor));
  };
  for (const Outcome<bool>& is_reached : parallel(other_bricks_of_set(volume, old), reaches))
    if (*is_reached)
      return refuse(fmt::format(
          "brick {0} still serves clients, and cannot be stopped because {1} is not connected. "
          "The new brick would miss their writes. Start glusterd on {1}, or stop the brick's "
          "process or its host",
          brick_name(old), old.host));
  return Void{};
}

Outcome<Brick> plan_replacement(Services& services, const Volume& volume, const Brick& lost) {
  TRY_VOID(check_sets_may_use_spares(part_with(volume, geometry_of(volume, lost))));
  TRY_VOID(check_pool_is_ready(services, volume));
  TRY_VOID(check_only_loss(services, volume, lost));
  TRY(Brick spare, choose_spare(services, volume, lost));
  const auto is_lost = [&](const Brick& brick) { return brick.id == lost.id; };
  TRY_VOID(check_may_give_up(services.bricks, volume, is_lost, Occasion::spare));
  for (const Brick& survivor : other_bricks_of_set(volume, lost))
    TRY_VOID(confirm_loss(services, volume, lost, survivor));
  return spare;
}

}  // namespace ashlar::glusterd
