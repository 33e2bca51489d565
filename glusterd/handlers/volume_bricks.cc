// Handlers of volume add-brick, replace-brick and reset-brick.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/commands/checks/brick_rules.h"
#include "glusterd/commands/checks/encryption.h"
#include "glusterd/commands/checks/existing_files.h"
#include "glusterd/commands/checks/failure_domains.h"
#include "glusterd/commands/named_node.h"
#include "glusterd/commands/new_bricks.h"
#include "glusterd/commands/new_replicas.h"
#include "glusterd/georep/losses.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/handlers/peer.h"
#include "glusterd/heal/deleted_files.h"
#include "glusterd/heal/giving_up.h"
#include "glusterd/heal/partners.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/services/witness/witnesses.h"
#include "glusterd/spares/safety.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"

namespace ashlar::glusterd {
namespace {

// In GlusterFS's XML output, errors of these commands have opErrno 0.
Outcome<Json> without_number(Outcome<Json> outcome) {
  if (!outcome && outcome.error().op_errno == cli_protocol::op_errno::internal)
    outcome.error().op_errno = 0;
  return outcome;
}

std::vector<std::string> grow_arguments(const Services& services, const std::string& volume) {
  return {"--volname=" + volume, "--version=1", "--volume-op=add-brick",
          "--gd-workdir=" + services.settings.working_directory};
}

// The change is already committed, so an error must say what remains to be done.
Outcome<Void> start_new_bricks(Services& services, const Volume& volume,
                               const std::vector<Brick>& bricks) {
  if (volume.status != VolumeStatus::started) return Void{};
  Outcome<Void> started = services.bricks.start(volume, bricks, false);
  if (started) return started;
  return refuse(
      fmt::format("the bricks are part of volume {0} now, but do not all run: {1}. After you have "
                  "fixed the cause, 'gluster volume start {0} force' starts them",
                  volume.name, started.error().text));
}

Outcome<Void> set_dirty(Services& services, const Volume& volume,
                        const std::vector<Brick>& bricks) {
  for (const Brick& brick : bricks)
    if (services.bricks.is_local(brick)) TRY_VOID(offload([&] { return set_dirty_xattr(brick); }));
  TRY_VOID(services.bricks.run_on_peers(brick_action::set_dirty, volume, bricks));
  return Void{};
}

// --- add-brick ----------------------------------------------------------------------------------

Outcome<AddBricks> read_add(Services& services, const Fields& fields) {
  AddBricks command;
  TRY(command.volume, fields.text("volname"));
  TRY(const std::vector<std::string> bricks, fields.texts("bricks"));
  TRY_VOID(check_brick_count(bricks.size()));
  for (const std::string& text : bricks) {
    TRY(Brick brick, parse_brick(text));
    command.bricks.push_back(std::move(brick));
  }
  TRY(command.replica, count_of(fields, "replica_count"));
  TRY(command.arbiter, count_of(fields, "arbiter_count"));
  TRY(command.force, fields.boolean("force"));
  command.node_names = locate_bricks(services, command.bricks);
  return command;
}

/// With a class, the counts of the request are the geometry of the new bricks.
Outcome<Void> read_class_of_bricks(const Fields& fields, AddBricks& command) {
  TRY(command.class_name, fields.text("class"));
  if (command.class_name.empty()) return refuse("give the name of a class");
  TRY(const std::uint32_t disperse, count_of(fields, "disperse_count"));
  TRY(const std::uint32_t redundancy, count_of(fields, "redundancy_count"));
  const std::uint32_t replica = std::exchange(command.replica, 0);
  const std::uint32_t arbiter = std::exchange(command.arbiter, 0);
  if (disperse > 0)
    command.geometry =
        Geometry{.type = VolumeType::disperse, .disperse = disperse, .redundancy = redundancy};
  else if (replica > 1)
    command.geometry =
        Geometry{.type = VolumeType::replicate, .replica = replica, .arbiter = arbiter};
  else if (replica == 1)
    command.geometry = Geometry{};
  return Void{};
}

// A replica that is added while another is down would miss the data that only that one has.
Outcome<Void> check_all_online(Services& services, const Volume& volume) {
  for (const Brick& brick : volume.bricks) {
    if (services.bricks.is_online(volume.name, brick)) continue;
    return refuse(
        fmt::format("Brick {} is down, changing replica count needs all the bricks to be "
                    "up to avoid data loss",
                    brick.path));
  }
  return Void{};
}

Outcome<Json> add(Services& services, const Fields& fields) {
  TRY(AddBricks command, read_add(services, fields));
  if (fields.all().contains("class")) TRY_VOID(read_class_of_bricks(fields, command));
  const VolumeRecord* record = services.cluster.state().find(command.volume);
  const Volume before = record == nullptr ? Volume{} : record->volume;
  const bool is_raise =
      record != nullptr && command.replica > before.replica && !has_several_geometries(before);
  services.rebalances.refresh(command.volume);
  if (services.rebalances.is_running(command.volume))
    return refuse(fmt::format(
        "Volume name {} rebalance is in progress. Please retry after completion", command.volume));
  if (is_raise && !command.force) TRY_VOID(check_all_online(services, before));
  TRY_VOID(check_brick_count(before.bricks.size() + command.bricks.size()));
  TRY_VOID(check_placement(services.cluster.state(), command));
  const bool force = command.force;
  command.force = force || is_well_placed_stripe(before, command.bricks);
  TRY(const ClusterState next, preview_located(services, command, command.bricks));
  TRY_VOID(services.graph_check.check_change(before, next.find(command.volume)->volume));
  TRY_VOID(check_bricks_encrypted(services, before, command.bricks));
  if (is_raise)
    TRY_VOID(check_deleted_files(services.bricks, before, next.find(command.volume)->volume));
  TRY(const FileImport files,
      check_existing_files(services.bricks, next.find(command.volume)->volume, command.bricks,
                           BrickArrival::joining));
  const std::vector<std::string> arguments = grow_arguments(services, command.volume);
  services.rebalances.class_runs.stop(command.volume);
  services.hooks.before("add-brick", arguments);
  const auto grow = [&]() -> Outcome<Void> {
    TRY_VOID(claim_directories(services, before, command.bricks, {.force = force, .renews = true}));
    if (is_raise) {
      TRY_VOID(set_dirty(services, before, command.bricks));
      TRY_VOID(blame_new_replicas(services, next.find(command.volume)->volume, command.bricks));
    }
    TRY_VOID(blame_new_replicas(services, next.find(command.volume)->volume, files.empty_replicas));
    TRY_VOID(services.cluster.commit(command));
    return Void{};
  };
  TRY_VOID(journaled(services, before, command.bricks, grow));
  TRY(const VolumeRecord* record_after, services.cluster.state().get(command.volume));
  const Volume after = record_after->volume;
  std::vector<Brick> fresh;  // with their ids
  for (const Brick& brick : after.bricks)
    if (find_brick(before, brick_name(brick)) == nullptr) fresh.push_back(brick);
  TRY_VOID(start_new_bricks(services, after, fresh));
  if (is_raise && after.status == VolumeStatus::started) trigger_heal(services, after.name);
  services.hooks.after("add-brick", arguments);
  nlohmann::json reply = warning_of_thin_arbiter(services, after, fresh);
  if (std::string note = note_on_witness(services.cluster.state(), after);
      is_raise && !note.empty())
    reply["notes"].push_back(std::move(note));
  return with_warning(std::move(reply), files.warning);
}

// --- replace-brick, reset-brick -----------------------------------------------------------------

Json done_with(std::string_view operation) {
  return {{"message", fmt::format("{} operation successful", operation)}};
}

// The administrator may erase the old brick next.
Json warning_of_copies(const Services& services, Json done, const Brick& old) {
  return with_warning(std::move(done), stored_copies_warning(services.cluster.state(), {old}));
}

/// Returns a warning if changes are lost with the brick. A brick without redundancy that still has
/// its files is only restarted.
Outcome<LossWarning> check_may_be_emptied(Services& services, const Volume& volume,
                                          const Brick& old) {
  if (old.is_decommissioned)
    return refuse(
        fmt::format("brick {} is being removed; commit or stop that first", brick_name(old)));
  if (!geometry_of(volume, old).is_redundant() &&
      state_of_brick(services.bricks, old) == CopyState::present)
    return LossWarning{};
  const auto is_old = [&](const Brick& brick) { return brick.id == old.id; };
  TRY(LossWarning loss, check_may_give_up(services.bricks, volume, is_old, Occasion::command));
  TRY_VOID(check_deleted_files(services.bricks, volume, old));
  return loss;
}

/// Calls put_in_place(), and returns all warnings about `loss`, that of check_may_be_emptied().
Outcome<std::string> give_up_source(Services& services, ReplaceBrick& command, LossWarning loss,
                                    LossConsent consent) {
  TRY_VOID(check_loss_is_accepted(loss, consent));
  TRY(const ClusterState next, services.cluster.preview(command));
  const Volume& after = next.find(command.volume)->volume;
  // A brick without redundancy is restored from a backup, which shares directories with the others.
  if (geometry_of(after, *find_brick(after, brick_name(command.target))).is_redundant())
    TRY_VOID(check_existing_files(services.bricks, after, {command.target},
                                  brick_name(command.target) == command.source
                                      ? BrickArrival::reset
                                      : BrickArrival::joining));
  if (loss.is_evident) {
    TRY(const std::string sessions, record_loss_of_files(services, command.volume));
    if (!sessions.empty()) loss.text += "; " + sessions;
  }
  TRY_VOID(services.cluster.preview(command));  // the checks have suspended
  TRY_VOID(put_in_place(services, command, [&] { return Command(command); }, consent));
  return loss.text;
}

// The node that has coordinated the last rebalance stores its result.
void reset_rebalance_result(Services& services, const Volume& volume, RebalanceReset cause) {
  services.rebalances.reset_result(volume.name, cause);
  const auto told = services.bricks.run_on_peers(brick_action::reset_rebalance, volume,
                                                 volume.bricks, {{"cause", cause}});
  if (!told)
    Log("management")
        .warning("cannot reset the rebalance status of volume {}: {}", volume.name,
                 told.error().text);
}

// A brick that moves onto the root file system most likely lacks its disk.
bool moves_to_root(Services& services, const Brick& old, const Brick& fresh) {
  if (old.mount_dir.empty() || old.mount_dir == old.real_path) return false;
  if (services.bricks.is_local(fresh))
    return offload([&] { return is_on_root_file_system(fresh.path); });
  const auto answers = services.bricks.run_on_peers(brick_action::has_volume_id, Volume{}, {fresh});
  return answers && !answers->empty() && flag_in(answers->front(), "is_on_root");
}

// The syntax of replace-brick requires `force`, so the word cannot mean that the administrator
// wants the root file system.
Json replaced_with(Services& services, std::string_view operation, const Brick& old,
                   const Brick& fresh) {
  Json done = done_with(operation);
  if (moves_to_root(services, old, fresh))
    done["warning"] = fmt::format(
        "{} is on the root file system, which self-heal may now fill. If its disk is not mounted, "
        "stop the brick with 'gluster volume reset-brick', and mount the disk",
        brick_name(fresh));
  return warning_of_copies(services, std::move(done), old);
}

Outcome<Void> check_connected(Services& services, const std::optional<Pool::Node>& node) {
  if (!node || node->is_connected) return Void{};
  return not_connected(node->name(), services.pool.is_reinstalled(*node));
}

// The new brick can be healed only if another brick of its set is online.
Outcome<Void> check_has_source(Services& services, const Volume& volume, const std::string& brick) {
  for (const std::span<const Brick> group : brick_sets(volume)) {
    const auto named = [&](const Brick& one) { return brick_name(one) == brick; };
    const auto place = std::ranges::find_if(group, named);
    if (place == group.end()) continue;
    if (group.size() == 1) return Void{};
    const bool wants_data = !is_arbiter(volume, *place);
    const bool has_source = std::ranges::any_of(group, [&](const Brick& one) {
      const bool has_it = !wants_data || !is_arbiter(volume, one);
      return !named(one) && has_it && services.bricks.is_online(volume.name, one);
    });
    if (has_source) return Void{};
    if (wants_data &&
        std::ranges::any_of(group, [&](const Brick& one) { return is_arbiter(volume, one); }))
      return refuse(fmt::format(
          "the other data brick of the group of {} is offline, and the arbiter stores no data, so "
          "a new brick could not be healed; bring that brick up first (volume start {} force)",
          brick, volume.name));
  }
  return refuse(
      fmt::format("no other brick of the group of {} is online, so a new brick could not be "
                  "healed; bring one up first (volume start {} force)",
                  brick, volume.name));
}

// The syntax of replace-brick requires `force`, so the word cannot override this check.
Outcome<Void> check_new_domain(const ClusterState& state, const ReplaceBrick& command,
                               const Brick& old) {
  if (failure_domain(state) == "host") return Void{};
  Outcome<Void> placed =
      check_replacement_place(state, state.find(command.volume)->volume, old, command.target);
  if (!placed)
    placed.error().text +=
        " To accept the risk, set cluster.failure-domain to host while you run this command.";
  return placed;
}

Outcome<Void> check_not_thin_arbiter(const ClusterState& state, const ReplaceBrick& command) {
  const VolumeRecord* record = state.find(command.volume);
  if (record == nullptr || record->volume.thin_arbiters.empty() ||
      brick_name(record->volume.thin_arbiters.front()) != command.source)
    return Void{};
  return refuse(fmt::format(
      "brick: {1} does not exist in volume: {0}. It is the thin arbiter. To replace it, wait until "
      "all bricks are up and 'gluster volume heal {0} info' lists nothing, and then start a new "
      "thin arbiter with the same host name and path",
      command.volume, command.source));
}

Outcome<Json> replace(Services& services, const Fields& fields) {
  ReplaceBrick command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.source, fields.text("source"));
  TRY(const std::string target, fields.text("target"));
  TRY_VOID(check_not_thin_arbiter(services.cluster.state(), command));
  if (target == command.source) {
    return refuse(
        fmt::format("Brick: {} not available. Brick may be containing or be contained by "
                    "an existing brick.",
                    target));
  }
  TRY(Brick brick, parse_brick(target));
  std::vector<Brick> bricks = {std::move(brick)};
  command.node_names = locate_bricks(services, bricks);
  command.target = bricks.front();
  if (command.node_names.empty())
    TRY_VOID(check_connected(services, services.pool.find_host(command.target.host)));
  TRY_VOID(preview_located(services, command, bricks));
  const Brick old =
      *find_brick(services.cluster.state().find(command.volume)->volume, command.source);
  TRY_VOID(check_new_domain(services.cluster.state(), command, old));
  TRY(const VolumeRecord* record_before, services.cluster.state().get(command.volume));
  const Volume before = record_before->volume;
  command.partners = partners_of(before, {command.source});
  TRY_VOID(check_has_source(services, before, brick_name(old)));
  TRY_VOID(check_can_be_stopped(services, before, old));
  TRY(const LossWarning loss, check_may_be_emptied(services, before, old));
  TRY(const std::string warning, give_up_source(services, command, loss, consent_in(fields.all())));
  return with_warning(replaced_with(services, "replace-brick commit force", old, command.target),
                      warning);
}

// A brick whose node has left the pool belongs to the node that has its host name now.
Outcome<Brick> on_current_node(Services& services, const Brick& brick) {
  const std::optional<Pool::Node> node = services.pool.find(brick.node);
  TRY_VOID(check_connected(services, node));
  if (node || services.bricks.is_local(brick)) return brick;
  std::vector<Brick> bricks = {brick};
  bricks.front().node = Gfid::null();
  if (!locate_bricks(services, bricks).empty()) return bricks.front();
  return refuse(fmt::format("Host {} is not in 'Peer in Cluster' state. {}", brick.host,
                            replace_advice(brick.host)));
}

Outcome<Void> check_is_stopped(Services& services, const Volume& volume, const Brick& brick) {
  if (!services.bricks.is_online(volume.name, brick)) return Void{};
  return refuse(
      "Source brick must be stopped. Please use gluster volume reset-brick <volname> "
      "<dst-brick> start.");
}

Outcome<Json> reset_commit(Services& services, ReplaceBrick& command, const Volume& volume,
                           const Brick& old, bool force, LossConsent consent) {
  TRY(const Brick brick, on_current_node(services, old));
  TRY_VOID(check_is_stopped(services, volume, brick));
  // This comes first, because the next refusal recommends `force`.
  TRY(const LossWarning loss, check_may_be_emptied(services, volume, old));
  if (!force && is_claimed(services, brick)) {
    return refuse(
        "Brick not available.It may be containing or be contained by an existing "
        "brick.Use 'force' option to override this.");
  }
  if (!force && moves_to_root(services, old, brick))
    return refuse(
        fmt::format("The brick {} would now be in the root partition. Mount its disk, or "
                    "append 'force' to the command",
                    command.source));
  command.target = brick;
  command.partners = partners_of(volume, {command.source});
  TRY_VOID(check_has_source(services, volume, command.source));
  // A brick that has crashed must not be restarted on the new disk before it is marked for heal.
  services.bricks.stop(volume, {brick});
  TRY(const std::string warning, give_up_source(services, command, loss, consent));
  const char* operation = force ? "reset-brick commit force" : "reset-brick commit";
  return with_warning(replaced_with(services, operation, old, command.target), warning);
}

/// Gives the brick another name of its node. If it still has its files, no copy is given up.
Outcome<Json> reset_to_host(Services& services, const Volume& before, const Brick& old,
                            const std::string& host, bool force, LossConsent consent) {
  TRY_VOID(check_connected(services, services.pool.find(old.node)));
  TRY_VOID(check_is_stopped(services, before, old));
  const RenameHost rename{.node = old.node, .from = old.host, .to = host, .path = old.path};
  TRY(const ClusterState next, services.cluster.preview(rename));
  const Volume& after = next.find(before.name)->volume;
  Brick brick = old;
  brick.host = host;
  const bool has_files = state_of_brick(services.bricks, old) == CopyState::present;
  services.bricks.stop(before, {old});  // it may be waiting for a restart
  TRY_VOID(services.cluster.commit(rename));
  if (has_files) {
    TRY_VOID(start_new_bricks(services, after, {brick}));
    return done_with(force ? "reset-brick commit force" : "reset-brick commit");
  }
  ReplaceBrick command;
  command.volume = after.name;
  command.source = brick_name(brick);
  Outcome<Json> done = reset_commit(services, command, after, brick, force, consent);
  if (!done)
    done.error().text = fmt::format("the brick is now called {}, but has not been reset: {}",
                                    command.source, done.error().text);
  return done;
}

Outcome<Json> reset_brick(Services& services, const Fields& fields) {
  ReplaceBrick command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.source, fields.text("source"));
  TRY(const std::string target, fields.text("target"));
  TRY(const std::string action, fields.text("action"));
  TRY(const Volume volume, volume_named(services, command.volume));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("volume: {} is not started", volume.name));
  TRY_VOID(check_not_thin_arbiter(services.cluster.state(), command));
  const Brick* found = find_brick(volume, command.source);
  if (found == nullptr) {
    return refuse(
        fmt::format("brick: {} does not exist in volume: {}", command.source, volume.name));
  }
  if (action != "start") {
    const LossConsent consent = consent_in(fields.all());
    if (target == command.source)
      return reset_commit(services, command, volume, *found, action == "commit force", consent);
    TRY(const Brick renamed, parse_brick(target));
    if (renamed.path == found->path && node_of_host(services, renamed.host) == found->node)
      return reset_to_host(services, volume, *found, renamed.host, action == "commit force",
                           consent);
    return refuse(
        "When destination brick is new, please use gluster volume replace-brick "
        "<volname> <src-brick> <dst-brick> commit force");
  }
  // The administrator takes the disk out next, and `commit` could then only report the loss.
  TRY(const LossWarning loss, check_may_be_emptied(services, volume, *found));
  services.bricks.stop(volume, {*found});
  return with_warning(warning_of_copies(services, done_with("reset-brick start"), *found),
                      loss.text);
}

template <Handler handler>
Outcome<Json> numberless(Services& services, const Fields& fields) {
  return without_number(handler(services, fields));
}

}  // namespace

Outcome<Void> put_in_place(Services& services, ReplaceBrick& command,
                           const std::function<Command()>& to_commit, LossConsent consent) {
  TRY(const VolumeRecord* record_before, services.cluster.state().get(command.volume));
  const Volume before = record_before->volume;
  const Brick source = *find_brick(before, command.source);
  const bool is_replicated = geometry_of(before, source).type == VolumeType::replicate;
  const bool was_online = services.bricks.is_online(before.name, source);
  std::vector<Brick> target = {command.target};
  TRY_VOID(check_bricks_encrypted(services, before, target));
  const auto exchange = [&]() -> Outcome<Void> {
    TRY_VOID(claim_directories(services, before, target,
                               {.force = true,
                                .renews = brick_name(command.target) != command.source,
                                .replaces = geometry_of(before, source).is_redundant()}));
    command.target = target.front();
    // Stop the old brick first. It has the same client name as the new one, so self-heal would
    // clear the blame as long as it can reach the old brick.
    services.bricks.stop(before, {source});
    // Another brick may have missed a change since the caller has checked the set.
    if (was_online) {
      TRY(const LossWarning loss, check_may_be_emptied(services, before, source));
      TRY_VOID(check_loss_is_accepted(loss, consent));
    }
    if (is_replicated) {
      TRY_VOID(set_dirty(services, before, target));
      TRY(const ClusterState next, services.cluster.preview(to_commit()));
      TRY_VOID(blame_new_replicas(services, next.find(command.volume)->volume, target));
    }
    TRY_VOID(services.cluster.commit(to_commit()));
    return Void{};
  };
  if (const auto exchanged = journaled(services, before, target, exchange); !exchanged) {
    // The command may have been committed despite the error.
    const VolumeRecord* now = services.cluster.state().find(before.name);
    const bool stays = now != nullptr && find_brick(now->volume, command.source) != nullptr;
    if (was_online && stays) {
      if (const auto back = services.bricks.start(before, {source}, false); !back)
        Log("management")
            .error("cannot restart brick {} after its replacement failed: {}", command.source,
                   back.error().text);
    }
    return exchanged;
  }
  TRY(const VolumeRecord* record_after, services.cluster.state().get(command.volume));
  const Volume after = record_after->volume;
  const Brick* const found = find_brick(after, brick_name(command.target));
  if (found == nullptr) return Void{};  // a later command has removed or renamed it
  const Brick fresh = *found;
  reset_rebalance_result(services, after,
                         brick_name(fresh) == command.source ? RebalanceReset::reset_brick
                                                             : RebalanceReset::replace_brick);
  TRY_VOID(start_new_bricks(services, after, {fresh}));
  if (is_replicated) trigger_heal(services, after.name);
  return Void{};
}

std::span<const Operation> volume_brick_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_add_brick, numberless<add>, Access::change, true},
      {cli_protocol::op::volume_add_class_bricks, numberless<add>, Access::change, true},
      {cli_protocol::op::volume_replace_brick, numberless<replace>, Access::change, true},
      {cli_protocol::op::volume_reset_brick, numberless<reset_brick>, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
