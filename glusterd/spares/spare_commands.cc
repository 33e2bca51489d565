// Handlers of volume spare, and of the replacement that the leader starts.
#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/commands/checks/encryption.h"
#include "glusterd/commands/new_bricks.h"
#include "glusterd/spares/node_questions.h"
#include "glusterd/spares/safety.h"
#include "glusterd/spares/spares.h"

namespace ashlar::glusterd {
namespace {

Outcome<Json> add_spare(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY_VOID(check_may_use_spares(volume));
  TRY(const bool force, fields.boolean("force"));
  TRY(const std::string name, fields.text("brick"));
  TRY(Brick brick, parse_brick(name));
  std::vector<Brick> bricks = {std::move(brick)};
  AddSpare command{.volume = volume.name, .node_names = locate_bricks(services, bricks)};
  command.brick = bricks.front();
  TRY_VOID(preview_located(services, command, bricks));
  TRY(const DirectoryFacts facts, examine_directory(services, volume, command.brick));
  if (!facts.is_empty)
    return refuse(
        fmt::format("{} has files, or has been a brick; give a new, empty directory", name));
  TRY_VOID(check_bricks_encrypted(services, volume, bricks));
  const auto reserve = [&]() -> Outcome<Void> {
    TRY_VOID(claim_directories(services, volume, bricks, {.force = force}));
    command.brick = bricks.front();
    TRY_VOID(services.cluster.commit(command));
    return Void{};
  };
  TRY_VOID(journaled(services, volume, bricks, reserve));
  if (spare_after(volume).count() > 0) return Json::object();
  return Json{{"note", fmt::format("Spares are used only after 'gluster volume set {} "
                                   "cluster.spare-after SECONDS'.",
                                   volume.name)}};
}

Outcome<Json> remove_spare(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const std::string name, fields.text("brick"));
  TRY(const Brick spare, find_spare(services.cluster.state(), volume.name, name));
  TRY_VOID(services.cluster.commit(RemoveSpare{.volume = volume.name, .brick = name}));
  const Outcome<Void> released = release_spare(services, volume, spare);
  if (released) return Json::object();
  return Json{{"note", fmt::format("The directory keeps the volume's id, because {}. Move the "
                                   "directory aside before you use the path again.",
                                   released.error().text)}};
}

Outcome<Json> list_spares(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  Json data = {{"spare_after_s", spare_after(volume).count()},
               {"spares", Json::array()},
               {"outages", Json::array()}};
  for (const Brick& spare : services.cluster.state().settings.spares_of(volume.name))
    data["spares"].push_back(brick_name(spare));
  if (spare_after(volume).count() == 0) {
    data["note"] = "No brick is replaced, because cluster.spare-after is 0.";
  } else if (Outcome<Json> outages = outages_at_leader(services, volume)) {
    data["outages"] = *std::move(outages);
  } else {
    data["note"] = fmt::format("Offline bricks are not listed, because {}.", outages.error().text);
  }
  return data;
}

// The leader has checked the files of the set. That can take long, so the bricks are checked again.
Outcome<Json> use_spare(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const std::string target, fields.text("target"));
  TRY(const std::int64_t version, fields.number("version"));
  TRY(const std::int64_t catch_ups, fields.number("catch_ups"));
  UseSpare command{.replace = {.volume = volume.name},
                   .volume_version = static_cast<std::uint64_t>(version),
                   .catch_ups = static_cast<std::uint64_t>(catch_ups)};
  TRY(command.replace.source, fields.text("source"));
  TRY(command.replace.target, find_spare(services.cluster.state(), volume.name, target));
  command.replace.node_names = {command.replace.target.host};
  TRY_VOID(services.cluster.preview(command));
  TRY_VOID(check_only_loss(services, volume, *find_brick(volume, command.replace.source)));
  TRY_VOID(services.cluster.preview(command));
  TRY_VOID(put_in_place(
      services, command.replace, [&] { return Command(command); }, LossConsent::withheld));
  return Json::object();
}

}  // namespace

OperationGroups Spares::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_add_spare, add_spare, Access::change, true},
      {cli_protocol::op::volume_remove_spare, remove_spare, Access::change, true},
      {cli_protocol::op::volume_list_spares, list_spares, Access::inspect, false},
      {cli_protocol::op::volume_use_spare, use_spare, Access::change, true},
      {cli_protocol::op::volume_spare_node, answer_spare_question, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
