// Handlers of volume bitrot. The bricks do the work; see docs/internals/checksums.md.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "glusterd/bitrot/bitrot.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/pool_version.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// Returns a copy, because the state may change while the operation suspends.
Outcome<Volume> bitrot_volume(const Services& services, const Fields& fields, bool must_be_on) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const VolumeRecord* record, services.cluster.state().get(name));
  TRY_VOID(check_bitrot(record->volume, must_be_on));
  return record->volume;
}

std::vector<Brick> bricks_with_data(const Volume& volume) {
  std::vector<Brick> bricks = volume.bricks;
  std::erase_if(bricks, [&](const Brick& brick) { return is_arbiter(volume, brick); });
  return bricks;
}

/// Asks the bricks that hold data and are online. Suspends.
/// errors  one of them has failed
Outcome<std::vector<Json>> ask_scrubbers(Services& services, const Volume& volume,
                                         const Json& question) {
  std::vector<Brick> bricks = bricks_with_data(volume);
  std::erase_if(bricks,
                [&](const Brick& brick) { return !services.bricks.is_online(volume.name, brick); });
  const auto answers = services.bricks.ask(volume, bricks, msg::node_bitrot, question);
  std::vector<Json> all;
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    if (!answers[i])
      return refuse(
          fmt::format("brick {} cannot serve the request: {}; if it has run since before an "
                      "upgrade, restart it",
                      brick_name(bricks[i]), describe(answers[i].error())));
    all.push_back(*answers[i]);
  }
  return all;
}

/// Waits until the bricks have their new volfiles, so that the next command or write finds the
/// setting in effect. Suspends.
Outcome<Void> await_scrubbers(Services& services, const Volume& volume) {
  const bool is_on = is_enabled(volume, "features.bitrot");
  const auto follows = [&](const Json& status) {
    return (number_in(status, "enabled") != 0) == is_on &&
           (!is_on || (number_in(status, "paused") != 0) == is_scrub_paused(volume));
  };
  for (const Nanos end = services.lane.now() + std::chrono::seconds(30); services.lane.now() < end;
       this_fiber::sleep_for(std::chrono::milliseconds(20))) {
    TRY(const std::vector<Json> all, ask_scrubbers(services, volume, {{"action", "status"}}));
    if (std::ranges::all_of(all, follows)) return Void{};
  }
  return refuse("the setting is stored, but not all bricks have applied it; see their logs");
}

Outcome<std::string> configure_bitrot(Services& services, const Volume& before,
                                      const SetBitrot& command) {
  if (command.verb == "enable" && has_explicit_bitrot(before))
    return fmt::format("success bitrot enabled for volume {}", before.name);
  // The previous release has bitrot detection off by default, and so would refuse the command.
  if (const std::string older = peers_older_than(services.cluster.state(), pool_version_max);
      !older.empty() && command.verb != "enable" && !has_explicit_bitrot(before))
    return refuse(fmt::format("upgrade {} first, or run 'gluster volume bitrot {} enable' first",
                              older, before.name));
  TRY(const ClusterState next, services.cluster.preview(command));
  const Volume after = next.find(before.name)->volume;
  TRY_VOID(services.graph_check.check_change(before, after));
  if (command.verb == "enable") TRY_VOID(ask_scrubbers(services, before, {{"action", "status"}}));
  TRY_VOID(services.cluster.commit(command));
  TRY_VOID(await_scrubbers(services, after));
  if (command.value.empty())
    return fmt::format("success bitrot {}d for volume {}", command.verb, before.name);
  if (command.verb == "scrub")
    return fmt::format("scrubber {}d for volume {}", command.value, before.name);
  if (!command.verb.starts_with("scrub")) return "success";
  return fmt::format("{} is set to {} successfully for volume {}", command.verb, command.value,
                     before.name);
}

Outcome<std::string> scrub_on_demand(Services& services, const Volume& volume) {
  if (!is_scrub_paused(volume)) {
    TRY(const std::vector<Json> all, ask_scrubbers(services, volume, {{"action", "scrub"}}));
    if (all.empty()) return refuse("no brick is online; see 'gluster volume status'");
    if (std::ranges::any_of(all, [](const Json& one) { return flag_in(one, "is_started"); }))
      return fmt::format("scrubber started ondemand for volume {}", volume.name);
  }
  return refuse("Scrubber is in Pause/Inactive/Running state");
}

Outcome<std::string> accept_damage(Services& services, const Volume& volume,
                                   const std::string& path) {
  if (!path.starts_with('/') && !Gfid::parse(path))
    return refuse("give the path from the volume's root, or the gfid, as 'scrub status' shows it");
  for (const Brick& brick : bricks_with_data(volume))
    if (!services.bricks.is_online(volume.name, brick))
      return refuse(fmt::format("brick {} is offline and may have a good copy; start it first",
                                brick_name(brick)));
  TRY(const std::vector<Json> all,
      ask_scrubbers(services, volume, {{"action", "accept"}, {"path", path}}));
  if (std::ranges::none_of(all, [](const Json& one) { return flag_in(one, "is_accepted"); }))
    return refuse(fmt::format("no brick lists {} as corrupted; see 'scrub status'", path));
  return fmt::format("the content of {} is accepted for volume {}", path, volume.name);
}

Outcome<Json> bitrot(Services& services, const Fields& fields) {
  TRY(const std::vector<std::string> words, fields.texts("words"));
  if (words.empty() || words.size() > 2) return refuse("see 'gluster volume bitrot help'");
  TRY(const Volume volume, bitrot_volume(services, fields, words[0] != "enable"));
  const SetBitrot command{volume.name, words[0], words.size() > 1 ? words[1] : ""};
  const bool is_on_demand = command.verb == "scrub" && command.value == "ondemand";
  TRY(const std::string done, is_on_demand ? scrub_on_demand(services, volume)
                              : command.verb == "accept"
                                  ? accept_damage(services, volume, command.value)
                                  : configure_bitrot(services, volume, command));
  return Json{{"message", "volume bitrot: " + done}};
}

/// Groups the bricks by node, this node first.
Outcome<Json> scrub_status(Services& services, const Fields& fields) {
  TRY(const Volume volume, bitrot_volume(services, fields, true));
  std::vector<Brick> bricks = bricks_with_data(volume);
  std::ranges::stable_partition(
      bricks, [&](const Brick& brick) { return services.bricks.is_local(brick); });
  const auto answers =
      services.bricks.ask(volume, bricks, msg::node_bitrot, {{"action", "damage"}});
  std::vector<Gfid> ids;
  Json nodes = Json::array();
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    const auto place =
        static_cast<std::size_t>(std::ranges::find(ids, bricks[i].node) - ids.begin());
    if (place == ids.size()) {
      ids.push_back(bricks[i].node);
      nodes.push_back({{"name", services.bricks.is_local(bricks[i]) ? "localhost" : bricks[i].host},
                       {"bricks", Json::array()}});
    }
    Json brick = answers[i].value_or(Json::object());
    brick["path"] = bricks[i].path;
    brick["online"] = answers[i].has_value();
    nodes[place]["bricks"].push_back(std::move(brick));
  }
  const auto option = [&](const char* key) {
    const auto set = volume.options.find(key);
    return set != volume.options.end() ? set->second
                                       : std::string(find_option(key)->default_value.value_or(""));
  };
  return Json{{"paused", is_scrub_paused(volume)},
              {"throttle", option("features.scrub-throttle")},
              {"frequency", option("features.scrub-freq")},
              {"log_directory", services.settings.log_directory + "/bricks"},
              {"nodes", std::move(nodes)}};
}

}  // namespace

OperationGroups Bitrot::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_bitrot, bitrot, Access::change, true},
      {cli_protocol::op::volume_scrub_status, scrub_status, Access::inspect, true},
  };
  return {list};
}

}  // namespace ashlar::glusterd
