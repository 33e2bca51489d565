// Executes remote brick operations on the node that hosts the bricks.
#include "glusterd/commands/remote_brick_ops.h"

#include <fmt/format.h>

#include "glusterd/commands/checks/encryption.h"
#include "glusterd/commands/checks/taken_names.h"
#include "glusterd/commands/new_bricks.h"
#include "glusterd/commands/new_replicas.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
namespace {

struct RemoteBrickOp {
  std::string action;
  Volume volume;
  std::vector<Brick> bricks;
  bool force = false;
};

Outcome<RemoteBrickOp> parse_remote_brick_op(const Json& args) {
  const Fields fields(args);
  RemoteBrickOp remote_op{.force = flag_in(args, "force")};
  TRY(remote_op.action, fields.text("action"));
  TRY(const std::string volume, fields.text("volume"));
  TRY(remote_op.volume, or_refuse(decode_volume(volume)));
  TRY(const std::vector<std::string> bricks, fields.texts("bricks"));
  for (const std::string& text : bricks) {
    TRY(Brick brick, or_refuse(decode_brick(text)));
    remote_op.bricks.push_back(std::move(brick));
  }
  if (remote_op.bricks.empty()) return refuse("the remote brick operation names no brick");
  return remote_op;
}

Outcome<Json> claim(Services& services, RemoteBrickOp& remote_op, const Json& args) {
  const Claim how{.force = remote_op.force,
                  .renews = flag_in(args, "renews"),
                  .replaces = flag_in(args, "replaces")};
  const Gfid id = remote_op.volume.id;
  CreationJournal& journal = services.journal;
  TRY_VOID(or_refuse(offload([&] { return journal.begin(id, remote_op.bricks); })));
  if (const auto claimed = claim_directories(services, remote_op.volume, remote_op.bricks, how);
      !claimed) {
    const std::vector<Brick> own = directories_in_use(services, remote_op.volume);
    offload([&] { journal.undo(id, remote_op.bricks, own); });
    return std::unexpected(claimed.error());
  }
  services.orphan_rollback.schedule_directory_check(id);
  Json bricks = Json::array();
  for (const Brick& brick : remote_op.bricks) bricks.push_back(encode(brick));
  return Json{{"bricks", std::move(bricks)}};
}

Outcome<Json> ask(Services& services, const RemoteBrickOp& remote_op, const Json& args) {
  const auto procedure = static_cast<msg::BrickOpProc>(number_in(args, "procedure"));
  const auto answers = services.bricks.ask(remote_op.volume, remote_op.bricks, procedure,
                                           object_in(args, "question"));
  if (answers.front()) return *answers.front();
  return refuse(describe(answers.front().error()), static_cast<int>(answers.front().error().code));
}

Outcome<Json> execute(Services& services, RemoteBrickOp& remote_op, const Json& args) {
  const Volume& volume = remote_op.volume;
  const Brick& first = remote_op.bricks.front();
  if (remote_op.action == brick_action::claim) return claim(services, remote_op, args);
  if (remote_op.action == brick_action::ask) return ask(services, remote_op, args);
  if (remote_op.action == brick_action::is_online)
    return Json{{"is_online", services.bricks.is_online(volume.name, first)}};
  if (remote_op.action == brick_action::has_volume_id)
    return Json{{"is_marked", offload([&] { return has_volume_id(first.path); })},
                {"is_on_root", offload([&] { return is_on_root_file_system(first.path); })}};
  if (remote_op.action == brick_action::has_shards)
    return Json{{"has_shards", offload([&] { return has_shards(remote_op.bricks); })},
                {"taken_names", offload([&] { return taken_names(remote_op.bricks); })}};
  if (remote_op.action == brick_action::examine_encryption)
    return offload([&] { return examine_encryption(remote_op.bricks); });
  if (remote_op.action == brick_action::read_copy)
    return services.bricks.read_copy(first, object_in(args, "read"));
  if (remote_op.action == brick_action::check) {
    TRY_VOID(services.bricks.check_start_local(volume, remote_op.force));
  } else if (remote_op.action == brick_action::start) {
    TRY_VOID(services.bricks.start_local(volume, remote_op.bricks, remote_op.force));
    services.orphan_rollback.schedule_brick_check(volume, remote_op.bricks);
  } else if (remote_op.action == brick_action::stop) {
    services.bricks.stop_local(volume, remote_op.bricks);
  } else if (remote_op.action == brick_action::set_dirty) {
    for (const Brick& brick : remote_op.bricks)
      TRY_VOID(offload([&] { return set_dirty_xattr(brick); }));
  } else if (remote_op.action == brick_action::blame) {
    Blame blame{.is_granular = flag_in(args, "is_granular")};
    TRY(blame.counters, Fields(args).texts("counters"));
    TRY_VOID(blame_local(services.bricks, volume, remote_op.bricks, blame));
  } else if (remote_op.action == brick_action::reset_rebalance) {
    const bool is_reset = number_in(args, "cause") == std::uint64_t(RebalanceReset::reset_brick);
    services.rebalances.reset_result(
        volume.name, is_reset ? RebalanceReset::reset_brick : RebalanceReset::replace_brick);
  } else if (remote_op.action == brick_action::keep) {
    offload([&] { services.journal.keep(volume.id, remote_op.bricks); });
  } else if (remote_op.action == brick_action::undo) {
    const std::vector<Brick> own = directories_in_use(services, volume);
    offload([&] { services.journal.undo(volume.id, remote_op.bricks, own); });
  } else {
    return refuse(fmt::format("{} is not supported yet by this release", remote_op.action));
  }
  return Json::object();
}

}  // namespace

cli_protocol::Reply serve_remote_brick_op(Services& services,
                                          const cli_protocol::Request& request) {
  Outcome<RemoteBrickOp> remote_op = parse_remote_brick_op(request.args);
  if (!remote_op) return error_reply(remote_op.error());
  for (const Brick& brick : remote_op->bricks)
    if (!services.bricks.is_local(brick))
      return error_reply({.text = fmt::format("{} is not on this node", brick_name(brick))});
  const Outcome<Json> data = execute(services, *remote_op, request.args);
  return data ? cli_protocol::Reply{.data = *data} : error_reply(data.error());
}

}  // namespace ashlar::glusterd
