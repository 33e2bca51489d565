// Handlers of volume statedump, clear-locks, log rotate, barrier and sync.
#include <fmt/format.h>
#include <signal.h>

#include <cstdio>
#include <cstring>

#include "glusterd/handlers/handlers.h"
#include "glusterd/services/process.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

Outcome<Void> check_all(const std::vector<Result<Json>>& answers) {
  for (const Result<Json>& answer : answers)
    if (!answer) return refuse(answer.error());
  return Void{};
}

Outcome<Void> dump_client(Services& services, const Fields& fields) {
  const Fields client = fields.object("client");
  TRY(const std::string host, client.text("hostname"));
  TRY(const std::int64_t pid, client.number("pid"));
  const std::vector<std::string> addresses = offload([&] { return addresses_of(host); });
  for (const std::string& address : addresses)
    services.handshake.ask_for_statedump(address, static_cast<std::uint32_t>(pid));
  return Void{};
}

Outcome<Json> statedump(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const std::string target, fields.text("target"));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not in the started state", volume.name));
  if (target == "client") {
    TRY_VOID(dump_client(services, fields));
  } else if (target == "nfs") {
    return refuse("the NFS server of GlusterFS is not part of this version; nothing is dumped",
                  cli_protocol::op_errno::not_supported);
  } else if (target == "quotad" && !is_enabled(volume, "features.quota")) {
    return refuse(fmt::format("Quota is not enabled on volume {}", volume.name));
  } else if (target.empty()) {
    TRY_VOID(check_all(services.bricks.ask(volume, services.bricks.reachable_bricks(volume),
                                           msg::brick_operation, {{"action", "statedump"}})));
  }
  return Json::object();
}

Outcome<Json> clear_locks(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  if (volume.status != VolumeStatus::started)
    return refuse("Couldn't get port numbers of local bricks");
  Json question = {{"action", "clear-locks"}};
  for (const char* text : {"path", "kind", "type", "opts"}) {
    TRY(question[text], fields.text(text));
  }
  const std::vector<Brick> bricks = services.bricks.reachable_bricks(volume);
  const std::vector<Result<Json>> answers =
      services.bricks.ask(volume, bricks, msg::brick_operation, question);
  Json lines = Json::array();
  const auto failure = [](Errno code) {
    return refuse(fmt::format("clear-locks getxattr command failed. Reason: {}",
                              std::strerror(static_cast<int>(code))));
  };
  for (const Result<Json>& answer : answers) {
    // On a distributed volume, only the bricks of one subvolume have the file.
    if (answer)
      lines.push_back(answer->value("cleared", ""));
    else if (answer.error() != Errno::noent && answer.error() != Errno::stale)
      return failure(answer.error().code);
  }
  if (lines.empty()) return failure(answers.empty() ? Errno::notconn : Errno::noent);
  return Json{{"lines", std::move(lines)}};
}

// The brick keeps writing to the renamed file until SIGHUP makes it reopen its log.
Outcome<Void> rotate_log(Services& services, const Volume& volume, const Brick& brick) {
  const std::shared_ptr<BrickProcess> process = services.bricks.find(volume.name, brick);
  if (process == nullptr) return Void{};  // never started, so it has no log
  const std::string log = process->service().log_file;
  const std::string rotated = fmt::format("{}.{}", log, services.lane.wall_time().sec);
  const Errno error = offload(
      [&] { return std::rename(log.c_str(), rotated.c_str()) == 0 ? Errno::ok : last_errno(); });
  if (error != Errno::ok && error != Errno::noent)
    return refuse(Error(error, "glusterd", fmt::format("cannot rename {}", log)));
  if (const auto pid = offload([&] { return process->find_pid(); })) ::kill(*pid, SIGHUP);
  return Void{};
}

Outcome<Json> log_rotate(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const std::string name, fields.text("brick"));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} needs to be started before log rotate.", volume.name));
  if (!name.empty() && find_brick(volume, name) == nullptr)
    return refuse(fmt::format("Incorrect brick {} for volume {}", name, volume.name));
  for (const Brick& brick : services.bricks.local_bricks(volume, name))
    TRY_VOID(rotate_log(services, volume, brick));
  return Json::object();
}

/// Waits until every reachable online brick holds back its replies, because the caller takes a
/// snapshot next. Suspends.
Outcome<Void> await_barrier(Services& services, const Volume& volume) {
  std::vector<Brick> bricks = services.bricks.reachable_bricks(volume);
  std::erase_if(bricks,
                [&](const Brick& brick) { return !services.bricks.is_online(volume.name, brick); });
  const auto answers = services.bricks.ask(volume, bricks, msg::brick_operation,
                                           {{"action", "barrier"}, {"is_up", true}});
  for (std::size_t i = 0; i < bricks.size(); ++i)
    if (!answers[i])
      return refuse(
          fmt::format("brick {} does not hold answers back, so the barrier is off again: "
                      "{}. Restart or stop that brick, and try again",
                      brick_name(bricks[i]), describe(answers[i].error())));
  return Void{};
}

Outcome<Json> barrier(Services& services, const Fields& fields) {
  BarrierVolume command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.value, fields.text("value"));
  TRY(const ClusterState next, services.cluster.preview(command));
  const Volume before = services.cluster.state().find(command.volume)->volume;
  TRY_VOID(services.graph_check.check_change(before, next.find(command.volume)->volume));
  TRY_VOID(services.cluster.commit(command));
  if (parse_boolean(command.value) != true) return Json::object();
  const Outcome<Void> is_up = await_barrier(services, before);
  if (!is_up) {
    command.value = "disable";
    TRY_VOID(services.cluster.commit(command));
    return std::unexpected(is_up.error());
  }
  return Json::object();
}

Outcome<Json> sync(Services& services, const Fields& fields) {
  TRY(const std::string host, fields.text("hostname"));
  if (services.own_names.includes(host)) return refuse("sync from localhost not allowed");
  // Nothing to do: consensus keeps the volumes of a pool in sync.
  if (services.pool.find_host(host)) return Json::object();
  return refuse(fmt::format("{}, is not a friend", host));
}

}  // namespace

std::span<const Operation> volume_maintenance_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_statedump, statedump, Access::change, true},
      {cli_protocol::op::volume_clear_locks, clear_locks, Access::change, true},
      {cli_protocol::op::volume_log_rotate, log_rotate, Access::change, true},
      {cli_protocol::op::volume_barrier, barrier, Access::change, true},
      {cli_protocol::op::volume_sync, sync, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
