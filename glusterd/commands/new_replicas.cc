// Records pending heals for new replicas and triggers the first heal.
#include "glusterd/commands/new_replicas.h"

#include <algorithm>

#include "glusterd/services/brick_directory.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "volfiles/graph_builder.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

bool is_among(const std::vector<Brick>& bricks, const Brick& brick) {
  return std::ranges::any_of(
      bricks, [&](const Brick& one) { return brick_name(one) == brick_name(brick); });
}

}  // namespace

Outcome<Void> blame_local(Bricks& processes, const Volume& volume, const std::vector<Brick>& bricks,
                          const Blame& blame) {
  const Json question = {
      {"action", "blame"}, {"counters", blame.counters}, {"is_granular", blame.is_granular}};
  for (const Brick& brick : bricks) {
    bool has_recorded = false;
    if (processes.is_online(volume.name, brick)) {
      // A running brick updates these counters and the index itself, so the change must go through
      // it.
      const auto answers = processes.ask(volume, {brick}, msg::brick_operation, question);
      if (!answers.front()) return refuse(answers.front().error());
      has_recorded = flag_in(*answers.front(), "has_noted");
    }
    // The brick is offline, or it runs an earlier release that mistakes the request for another
    // one.
    if (!has_recorded)
      TRY_VOID(
          offload([&] { return add_pending_xattrs(brick, blame.counters, blame.is_granular); }));
  }
  return Void{};
}

Outcome<Void> blame_on(Bricks& processes, const Volume& volume, const std::vector<Brick>& bricks,
                       const Blame& blame) {
  std::vector<Brick> here = bricks;
  std::erase_if(here, [&](const Brick& brick) { return !processes.is_local(brick); });
  TRY_VOID(blame_local(processes, volume, here, blame));
  TRY_VOID(
      processes.run_on_peers(brick_action::blame, volume, bricks,
                             {{"counters", blame.counters}, {"is_granular", blame.is_granular}}));
  return Void{};
}

Outcome<Void> blame_new_replicas(Services& services, const Volume& volume,
                                 const std::vector<Brick>& fresh) {
  Blame blame{.is_granular = is_enabled(volume, "cluster.granular-entry-heal")};
  for (const std::span<const Brick> group : brick_sets(volume)) {
    blame.counters.clear();
    for (const Brick& brick : group)
      if (is_among(fresh, brick))
        blame.counters.push_back("trusted.afr." + leaf_name(volume, brick));
    if (!blame.counters.empty())
      TRY_VOID(blame_on(services.bricks, volume, {group.begin(), group.end()}, blame));
  }
  return Void{};
}

Outcome<Void> blame_if_stale(Bricks& processes, const Snapshot& snapshot, const Volume& volume,
                             const Brick& brick) {
  const auto is_stale = [&](const Brick& one) {
    const auto original = std::ranges::find(snapshot.origin.bricks, one.id, &Brick::id);
    return original != snapshot.origin.bricks.end() &&
           snapshot.stale_bricks.contains(brick_name(*original));
  };
  // Heal needs a source, so the other brick must be current.
  if (volume.thin_arbiters.empty() || !is_stale(brick) ||
      std::ranges::all_of(set_containing(volume, brick), is_stale))
    return Void{};
  return blame_on(processes, volume, {brick},
                  {.counters = {"trusted.afr." + leaf_name(volume, brick)},
                   .is_granular = is_enabled(volume, "cluster.granular-entry-heal")});
}

void trigger_heal(Services& services, const std::string& volume) {
  const auto asked = services.self_heal.ask(
      volume, msg::xlator_op, {{"action", "heal"}, {"op", static_cast<int>(HealOp::index)}});
  if (!asked)
    Log("management")
        .warning(
            "cannot start healing the new bricks of volume {} now: {}; the next periodic heal "
            "fills them",
            volume, describe(asked.error()));
}

}  // namespace ashlar::glusterd
