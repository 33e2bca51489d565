#include "glusterd/commands/remote_brick_ops.h"

#include <fmt/format.h>

#include "glusterd/commands/new_bricks.h"
#include "glusterd/commands/new_replicas.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

struct Errand {
  std::string action;
  Volume volume;
  std::vector<Brick> bricks;
  bool force = false;
};

Outcome<Errand> read_errand(const Json& args) {
  const Fields fields(args);
  Errand errand{.force = flag_in(args, "force")};
  TRY(errand.action, fields.text("action"));
  TRY(const std::string volume, fields.text("volume"));
  TRY(errand.volume, or_refuse(decode_volume(volume)));
  TRY(const std::vector<std::string> bricks, fields.texts("bricks"));
  for (const std::string& text : bricks) {
    TRY(Brick brick, or_refuse(decode_brick(text)));
    errand.bricks.push_back(std::move(brick));
  }
  if (errand.bricks.empty()) return refuse("an errand without bricks");
  return errand;
}

Outcome<Json> take(Services& services, Errand& errand) {
  const Gfid id = errand.volume.id;
  CreationJournal& journal = services.journal;
  TRY_VOID(or_refuse(offload([&] { return journal.begin(id, errand.bricks); })));
  if (const auto taken = take_directories(services, id, errand.bricks, errand.force); !taken) {
    const std::vector<Brick> own = services.bricks.here(errand.volume);
    offload([&] { journal.undo(id, own); });
    return std::unexpected(taken.error());
  }
  services.second_look.at_directories(id);
  Json bricks = Json::array();
  for (const Brick& brick : errand.bricks) bricks.push_back(encode(brick));
  return Json{{"bricks", std::move(bricks)}};
}

Outcome<Json> ask(Services& services, const Errand& errand, const Json& args) {
  const auto procedure = static_cast<msg::BrickOpProc>(number_in(args, "procedure"));
  const auto answers =
      services.bricks.ask(errand.volume, errand.bricks, procedure, object_in(args, "question"));
  if (!answers.front()) return refuse(answers.front().error());
  return *answers.front();
}

Outcome<Json> carry_out(Services& services, Errand& errand, const Json& args) {
  const Volume& volume = errand.volume;
  const Brick& first = errand.bricks.front();
  if (errand.action == "take") return take(services, errand);
  if (errand.action == "ask") return ask(services, errand, args);
  if (errand.action == "online")
    return Json{{"is_online", services.bricks.is_online(volume.name, first)}};
  if (errand.action == "marked")
    return Json{{"is_marked", offload([&] { return is_marked_brick(first.path); })}};
  if (errand.action == "sharded")
    return Json{{"has_shards", offload([&] { return has_shards(errand.bricks); })}};
  if (errand.action == "check") {
    TRY_VOID(services.bricks.check_start_here(volume, errand.force));
  } else if (errand.action == "start") {
    TRY_VOID(services.bricks.start_here(volume, errand.bricks, errand.force));
    services.second_look.at_bricks(volume, errand.bricks);
  } else if (errand.action == "stop") {
    services.bricks.stop_here(volume, errand.bricks);
  } else if (errand.action == "dirty") {
    for (const Brick& brick : errand.bricks)
      TRY_VOID(offload([&] { return mark_copy_dirty(brick); }));
  } else if (errand.action == "blame") {
    Blame blame{.is_granular = flag_in(args, "is_granular")};
    TRY(blame.counters, Fields(args).texts("counters"));
    TRY_VOID(blame_here(services, volume, errand.bricks, blame));
  } else if (errand.action == "keep") {
    offload([&] { services.journal.keep(volume.id); });
  } else if (errand.action == "undo") {
    const std::vector<Brick> own = services.bricks.here(volume);
    offload([&] { services.journal.undo(volume.id, own); });
  } else {
    return refuse(fmt::format("{} is not supported yet by this release", errand.action));
  }
  return Json::object();
}

}  // namespace

cli_protocol::Reply do_errand(Services& services, const cli_protocol::Request& request) {
  Outcome<Errand> errand = read_errand(request.args);
  if (!errand) return refusal_reply(errand.error());
  for (const Brick& brick : errand->bricks)
    if (!services.bricks.is_here(brick))
      return refusal_reply({.text = fmt::format("{} is not on this node", brick_name(brick))});
  const Outcome<Json> data = carry_out(services, *errand, request.args);
  return data ? cli_protocol::Reply{.data = *data} : refusal_reply(data.error());
}

}  // namespace ashlar::glusterd
