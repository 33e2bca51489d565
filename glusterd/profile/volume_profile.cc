// Handlers of volume profile and volume top.
#include <fmt/format.h>

#include "glusterd/profile/profile.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

Outcome<Void> check_nfs(const Fields& fields) {
  TRY(const bool is_for_nfs, fields.boolean("nfs"));
  if (!is_for_nfs) return Void{};
  return refuse("gluster-NFS is not supported by this version of glusterd yet",
                cli_protocol::op_errno::not_supported);
}

// Bricks that are offline are left out, as GlusterFS does.
Outcome<Json> gather(Services& services, const Volume& volume, const std::vector<Brick>& bricks,
                     const Json& question) {
  const std::vector<Result<Json>> answers =
      services.bricks.ask(volume, bricks, msg::xlator_info, question);
  Json gathered = Json::array();
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    if (!answers[i] && answers[i].error() == Errno::notconn) continue;
    if (!answers[i]) return refuse(answers[i].error());
    Json one = *answers[i];
    one["name"] = brick_name(bricks[i]);
    gathered.push_back(std::move(one));
  }
  return Json{{"bricks", std::move(gathered)}};
}

Outcome<Json> profile_info(Services& services, const Volume& volume, const Fields& fields) {
  if (!is_enabled(volume, "diagnostics.latency-measurement") ||
      !is_enabled(volume, "diagnostics.count-fop-hits"))
    return refuse(fmt::format("Profile on Volume {} is not started", volume.name));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started.", volume.name));
  TRY_VOID(check_nfs(fields));
  TRY(const std::string info, fields.text("info"));
  TRY(const bool peek, fields.boolean("peek"));
  return gather(services, volume, services.bricks.reachable_bricks(volume),
                {{"action", "profile"}, {"info", info}, {"peek", peek}});
}

Outcome<Json> profile(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const std::string action, fields.text("action"));
  TRY(const VolumeRecord* record, services.cluster.state().get(name));
  if (action == "info") return profile_info(services, Volume(record->volume), fields);
  if (action != "start" && action != "stop")
    return refuse(fmt::format("profile {}: give start, stop or info", action));
  TRY_VOID(services.cluster.commit(ProfileVolume{.volume = name, .start = action == "start"}));
  return Json::object();
}

Outcome<Void> check_top_bounds(const Fields& fields) {
  TRY(const std::int64_t list_count, fields.number("list_count"));
  if (list_count < -1 || list_count > cli_protocol::top_list_count_max)
    return refuse(
        fmt::format("list-cnt should be between 0 to {}", cli_protocol::top_list_count_max));
  TRY(const std::int64_t size, fields.number("block_size"));
  TRY(const std::int64_t count, fields.number("block_count"));
  if (size == 0 && count == 0) return Void{};
  if (size > 0 && count > 0 && count <= cli_protocol::top_throughput_bytes_max / size)
    return Void{};
  return refuse(fmt::format("bs {} count {}: both must be positive, and their product at most {}",
                            size, count, cli_protocol::top_throughput_bytes_max));
}

Outcome<Json> top(Services& services, const Fields& fields) {
  TRY_VOID(check_top_bounds(fields));
  TRY(const Volume volume, volume_of(services, fields));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started.", volume.name));
  TRY_VOID(check_nfs(fields));
  Json question = {{"action", "top"}};
  TRY(question["what"], fields.text("what"));
  for (const char* number : {"list_count", "block_size", "block_count"}) {
    TRY(question[number], fields.number(number));
  }
  TRY(const std::string brick, fields.text("brick"));
  const std::vector<Brick> bricks = services.bricks.reachable_bricks(volume, brick);
  if (bricks.empty())
    return refuse(fmt::format("Brick {} is not on this node in volume {}", brick, volume.name));
  return gather(services, volume, bricks, question);
}

}  // namespace

OperationGroups Profiles::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_profile, profile, Access::change, true},
      {cli_protocol::op::volume_top, top, Access::inspect, true},
  };
  return {list};
}

}  // namespace ashlar::glusterd
