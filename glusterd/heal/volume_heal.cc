// Handlers of volume heal. They change heal options or pass the request to the self-heal daemon.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "glusterd/heal/heal.h"
#include "glusterd/state/json_text.h"
#include "protocol/cluster/lead.h"
#include "protocol/heal.h"
#include "volfiles/has_lead.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

// A heal command: the volume without its plain bricks, and the words after its name.
struct HealQuery {
  Volume volume;
  std::vector<std::string> words;
  std::string word(std::size_t index) const { return index < words.size() ? words[index] : ""; }
};

// --- Switches -----------------------------------------------------------------------------------

Outcome<Json> set_for_heal(Services& services, const HealQuery& query,
                           const std::vector<std::string>& keys, const std::string& value) {
  SetOptions command{.volume = query.volume.name};
  std::vector<std::string> arguments = {"--volname=" + command.volume, "-o"};
  for (const std::string& key : keys) {
    command.options.emplace_back(key, value);
    arguments.push_back(key + "=" + value);
  }
  arguments.push_back("--gd-workdir=" + services.settings.working_directory);
  TRY_VOID(services.cluster.preview(command));
  services.hooks.before("set", arguments);
  TRY_VOID(services.cluster.commit(command));
  services.hooks.after("set", arguments);
  return Json::object();
}

Outcome<Json> switch_daemon(Services& services, const HealQuery& query) {
  if (!is_self_heal_compatible(query.volume)) return refuse("operation failed");
  return set_for_heal(services, query, self_heal_switches(query.volume), query.word(0));
}

// An error with the text and exit code of GlusterFS's heal tool, glfsheal.
std::unexpected<CommandError> tool_error(std::string text, int code, int exit_code) {
  return std::unexpected(
      CommandError{.text = std::move(text), .op_errno = code, .op_ret = -exit_code});
}

Outcome<Void> check_for_tool(const HealQuery& query, bool is_for_disperse) {
  const Volume& volume = query.volume;
  if (volume.status != VolumeStatus::started)
    return tool_error(fmt::format("{}: Not able to fetch volfile from glusterd", volume.name), EIO,
                      251);
  if (has_type(volume, VolumeType::replicate)) return Void{};
  if (has_type(volume, VolumeType::disperse) && is_for_disperse) return Void{};
  const std::string_view kinds = is_for_disperse ? "replicate/disperse" : "replicate";
  return tool_error(
      fmt::format(
          "This command is supported for only volumes of {0} type. Volume {1} is not of type "
          "{0}",
          kinds, volume.name),
      EINVAL, 234);
}

// --- Requests to the self-heal daemon ------------------------------------------------------------

Outcome<Void> check_for_daemon(const HealQuery& query) {
  const Volume& volume = query.volume;
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started.", volume.name));
  if (!is_self_heal_enabled(volume)) {
    return refuse(fmt::format(
        "Self-heal-daemon is disabled. Heal will not be triggered on volume {}", volume.name));
  }
  return Void{};
}

Result<Json> ask(Services& services, const HealQuery& query, HealOp operation,
                 const Json& more = {}) {
  // Slightly shorter than the CLI's timeout.
  constexpr Nanos wait = std::chrono::seconds(590);
  Json question = {{"action", "heal"}, {"op", static_cast<int>(operation)}};
  if (more.is_object()) question.update(more);
  return services.self_heal.ask(query.volume.name, msg::xlator_op, question, wait);
}

Outcome<Json> launch(Services& services, const HealQuery& query) {
  TRY_VOID(check_for_daemon(query));
  const bool is_full = query.word(0) == "full";
  const Result<Json> answer = ask(services, query, is_full ? HealOp::full : HealOp::index);
  if (answer) return Json::object();
  Log("management").error("heal of {}: {}", query.volume.name, describe(answer.error()));
  if (answer.error() == Errno::opnotsupp) return refuse(answer.error().detail);
  return refuse(
      "Glusterd Syncop Mgmt brick op 'Heal' failed. Please check glustershd log file for details.");
}

Outcome<Void> check_replicate(const HealQuery& query) {
  if (has_type(query.volume, VolumeType::replicate)) return Void{};
  return refuse(
      fmt::format("This command is supported for only volume of replicated type. Volume {} "
                  "is not of type replicate",
                  query.volume.name));
}

/// Returns the daemon's report for each brick in volume order, with null for a brick without one.
Outcome<std::vector<Json>> per_brick(Services& services, const HealQuery& query, HealOp operation,
                                     const Json& more = {}) {
  TRY(Json answer, or_refuse(ask(services, query, operation, more)));
  std::vector<Json> facts;
  Json& groups = answer["groups"];
  std::size_t group = 0;
  for (const std::span<const Brick> set : brick_sets(query.volume)) {
    Json bricks = group < groups.size() ? std::move(groups[group]) : Json::array();
    for (std::size_t i = 0; i < set.size(); ++i)
      facts.push_back(i < bricks.size() ? std::move(bricks[i]) : Json());
    ++group;
  }
  return facts;
}

// Selects the bricks to count: all, or those in the replica set of the named brick.
std::vector<bool> counted_bricks(const HealQuery& query) {
  const std::string brick = query.word(3);
  std::vector<bool> counted;
  for (const std::span<const Brick> group : brick_sets(query.volume)) {
    bool is_wanted = brick.empty();
    for (const Brick& one : group) is_wanted = is_wanted || brick_name(one) == brick;
    counted.insert(counted.end(), group.size(), is_wanted);
  }
  return counted;
}

Outcome<Json> count(Services& services, const HealQuery& query) {
  TRY_VOID(check_replicate(query));
  TRY_VOID(check_for_daemon(query));
  TRY(const std::vector<Json> facts, per_brick(services, query, HealOp::count));
  const std::vector<bool> counted = counted_bricks(query);
  Json bricks = Json::array();
  for (std::size_t i = 0; i < query.volume.bricks.size(); ++i) {
    Json one = {{"name", brick_name(query.volume.bricks[i])}};
    if (counted[i] && facts[i].is_object()) one.update(facts[i]);
    bricks.push_back(std::move(one));
  }
  return Json{{"bricks", std::move(bricks)}};
}

Outcome<Json> statistics(Services& services, const HealQuery& query) {
  if (query.word(1) == "heal-count") return count(services, query);
  TRY_VOID(check_replicate(query));
  TRY_VOID(check_for_daemon(query));
  TRY(const std::vector<Json> facts, per_brick(services, query, HealOp::statistics));
  Json bricks = Json::array();
  for (std::size_t i = 0; i < query.volume.bricks.size(); ++i) {
    Json crawls = facts[i].is_object() ? facts[i].value("crawls", Json::array()) : Json::array();
    bricks.push_back({{"host", query.volume.bricks[i].host}, {"crawls", std::move(crawls)}});
  }
  return Json{{"bricks", std::move(bricks)}};
}

/// The daemon retries a connection every three seconds or so. This waits until it has reached the
/// bricks that are running, so that one that has just started is not reported as disconnected.
Outcome<Void> await_running_bricks(Services& services, const HealQuery& query) {
  const Nanos until = services.lane.now() + std::chrono::milliseconds(4500);
  for (;;) {
    TRY(const std::vector<Json> facts, per_brick(services, query, HealOp::count));
    // A silent server has used up the time, and asking its glusterd would take as long again.
    if (services.lane.now() >= until) return Void{};
    bool is_waiting = false;
    for (std::size_t i = 0; i < facts.size() && !is_waiting; ++i) {
      is_waiting = text_in(facts[i], "status") == "Brick is not connected" &&
                   services.bricks.is_online(query.volume.name, query.volume.bricks[i]);
    }
    if (!is_waiting || this_fiber::sleep_for(std::chrono::milliseconds(200)) == Wake::canceled)
      return Void{};
  }
}

// GlusterFS runs a separate tool for this. Here the self-heal daemon answers, as it has the graph.
Outcome<Json> heal_info(Services& services, const HealQuery& query, const std::string& listed) {
  TRY_VOID(check_for_tool(query, query.word(1) != "split-brain"));
  TRY_VOID(await_running_bricks(services, query));
  const Json more = {{"list", listed}};
  TRY(std::vector<Json> facts, per_brick(services, query, HealOp::info, more));
  Json bricks = Json::array();
  for (std::size_t i = 0; i < query.volume.bricks.size(); ++i) {
    const Brick& brick = query.volume.bricks[i];
    Json one = facts[i].is_object() ? std::move(facts[i]) : Json::object();
    one.update({{"name", brick_name(brick)}, {"host_uuid", brick.node.text()}});
    if (flag_in(one, "waits_for_partner"))
      one["remedy"] = lead::remedy(query.volume.name, brick_name(brick));
    bricks.push_back(std::move(one));
  }
  return Json{{"bricks", std::move(bricks)}};
}

// --- Granular entry heal ------------------------------------------------------------------------

// Granular entry heal may be enabled only while no brick has pending heals, because earlier changes
// have no per-name records.
Outcome<Void> check_nothing_waits(Services& services, const HealQuery& query) {
  TRY_VOID(await_running_bricks(services, query));
  TRY(const std::vector<Json> facts, per_brick(services, query, HealOp::info));
  for (const Json& brick : facts)
    if (!brick.is_object() || brick.contains("status"))
      return tool_error(
          "One or more bricks could be down. Please execute the command again after bringing all "
          "bricks online and finishing any pending heals",
          ENOTCONN, ENOTCONN);
  for (const Json& brick : facts)
    if (!brick.value("entries", Json::array()).empty())
      return tool_error(
          "One or more entries need heal. Please execute the command again after there are no "
          "entries to be healed",
          EINVAL, EINVAL);
  return Void{};
}

Outcome<Json> switch_granular(Services& services, const HealQuery& query) {
  const std::string value = query.word(1);
  TRY_VOID(check_for_tool(query, false));
  if (value != "enable" && value != "disable")
    return refuse(fmt::format("granular-entry-heal {}: give enable or disable", value));
  const bool is_on = value == "enable";
  if (is_on) TRY_VOID(check_nothing_waits(services, query));
  TRY_VOID(
      services.cluster.commit(SwitchGranularHeal{.volume = query.volume.name, .is_on = is_on}));
  return Json::object();
}

// --- Split brain --------------------------------------------------------------------------------

// "/path" or "gfid:UUID", as GlusterFS checks it.
Outcome<Void> check_file(const std::string& file) {
  constexpr std::string_view gfid = "gfid:";
  if (file.starts_with('/')) return Void{};
  if (!file.starts_with(gfid))
    return tool_error("<FILE> must be absolute path w.r.t. the volume, starting with '/'", EINVAL,
                      1);
  if (!Gfid::parse(file.substr(gfid.size())))
    return tool_error(fmt::format("Lookup failed on {}:Invalid argument.", file), EINVAL, EINVAL);
  return Void{};
}

Outcome<Json> split_brain(Services& services, const HealQuery& query) {
  const std::string form = query.word(1);
  const bool accepts_fragments = form == "accept-fragments";
  if (accepts_fragments && !has_type(query.volume, VolumeType::disperse))
    return tool_error(fmt::format("Volume {} is not dispersed, so its files have no fragments.",
                                  query.volume.name),
                      EINVAL, 1);
  TRY_VOID(check_for_tool(query, accepts_fragments));
  const bool names_brick = form == "source-brick";
  const std::string file = query.word(names_brick ? 3 : 2);
  Json more = {{"file", file}};
  if (names_brick) {
    const auto place = healed_place_of(query.volume, query.word(2));
    if (!place)
      return tool_error(
          fmt::format("\"{}\"- No such brick available in the volume.", query.word(2)), EINVAL, 1);
    if (geometry_of(query.volume, *find_brick(query.volume, query.word(2))).type !=
        VolumeType::replicate)
      return tool_error(fmt::format("{} is not part of a replica set.", query.word(2)), EINVAL, 1);
    more.update({{"group", place->set}, {"child", place->child}});
  }
  if (!file.empty() || !names_brick) TRY_VOID(check_file(file));
  const HealOp operation = names_brick             ? HealOp::source_brick
                           : accepts_fragments     ? accept_fragments_op
                           : form == "bigger-file" ? HealOp::bigger_file
                                                   : HealOp::latest_mtime;
  Result<Json> answer = ask(services, query, operation, more);
  if (answer) return *std::move(answer);
  const bool is_nowhere = answer.error() == Errno::noent;
  return tool_error(is_nowhere ? answer.error().detail : describe(answer.error()),
                    is_nowhere ? ENOENT : EIO,
                    !is_nowhere             ? 1
                    : file.starts_with('/') ? 22
                                            : 2);
}

// --- The lead of two replicas -------------------------------------------------------------------

// This changes no configuration, so it works while the pool has no majority.
Outcome<Json> force_lead(Services& services, const HealQuery& query) {
  const Volume& volume = query.volume;
  const Brick* brick = find_brick(volume, query.word(1));
  if (brick == nullptr || !has_lead(volume, geometry_of(volume, *brick)))
    return refuse(fmt::format(
        "{} is not a brick of a replica 2 set of volume {} that has the default quorum; see "
        "'gluster volume info {}'",
        query.word(1), volume.name, volume.name));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started.", volume.name));
  const Result<Json> answer =
      services.bricks.ask(volume, {*brick}, msg::brick_operation, {{"action", "force-lead"}})
          .front();
  if (answer) return Json::object();
  return refuse(fmt::format(
      "brick {} has not taken the lead: {}", brick_name(*brick),
      answer.error().detail.empty() ? describe(answer.error()) : answer.error().detail));
}

// --- The commands -------------------------------------------------------------------------------

Outcome<HealQuery> read_query(Services& services, const Fields& fields) {
  HealQuery query;
  TRY(const std::string name, fields.text("volname"));
  TRY(query.words, fields.texts("words"));
  const std::string verb = query.word(0);
  const VolumeRecord* record = services.cluster.state().find(name);
  if (record == nullptr) {
    std::string text = fmt::format("Volume {} does not exist", name);
    if (verb == "info" || verb == "split-brain" || verb == "granular-entry-heal")
      return tool_error(std::move(text), ENOENT, 254);
    return refuse(std::move(text));
  }
  query.volume = redundant_part(record->volume);
  return query;
}

Outcome<Json> heal(Services& services, const Fields& fields) {
  TRY(const HealQuery query, read_query(services, fields));
  const std::string verb = query.word(0);
  if (verb == "enable" || verb == "disable") return switch_daemon(services, query);
  if (verb == "granular-entry-heal") return switch_granular(services, query);
  if (verb == "statistics") return statistics(services, query);
  if (verb.empty() || verb == "full") return launch(services, query);
  if (verb == "split-brain") return split_brain(services, query);
  if (verb == "force-lead") return force_lead(services, query);
  return refuse(
      fmt::format("heal {}: unknown form of the heal command", fmt::join(query.words, " ")));
}

Outcome<Json> heal_info(Services& services, const Fields& fields) {
  TRY(const HealQuery query, read_query(services, fields));
  return heal_info(services, query, fields.text("list").value_or("all"));
}

}  // namespace

std::span<const Operation> volume_heal_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_heal, heal, Access::change, true},
      {cli_protocol::op::volume_heal_info, heal_info, Access::inspect, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
