// Asks this node's bricks, and shapes the sections of the console's pages.
#include "glusterd/commands/reporting.h"

#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

bool has_option(const Services& services, const BrickFacts& brick, std::string_view key) {
  const VolumeRecord* record = services.cluster.state().find(brick.volume);
  return record != nullptr && is_enabled(record->volume, key);
}

Result<nlohmann::json> ask_brick(Services& services, const BrickFacts& brick,
                                 msg::BrickOpProc procedure, const nlohmann::json& question,
                                 Nanos wait) {
  const VolumeRecord* record = services.cluster.state().find(brick.volume);
  const Brick* found = record == nullptr ? nullptr : find_brick(record->volume, brick.name);
  BrickProcess* process = found == nullptr ? nullptr : services.bricks.find(brick.volume, *found);
  if (process == nullptr) return fail(Errno::notconn, "glusterd");
  if (procedure == msg::node_bitrot && is_arbiter(record->volume, *found))
    return fail(Errno::nodata, "glusterd");  // an arbiter has no checksums
  return process->ask(procedure, question, wait);
}

Outcome<nlohmann::json> listed_by(Services& services, std::string_view operation,
                                  const nlohmann::json& args) {
  const Operation* found = services.find_operation(operation);
  check(found != nullptr, "the operation has a handler");
  return found->handler(services, Fields(args));
}

nlohmann::json with_members(const nlohmann::json& object,
                            std::initializer_list<const char*> names) {
  nlohmann::json chosen = nlohmann::json::object();
  for (const char* name : names)
    if (object.contains(name)) chosen[name] = object[name];
  return chosen;
}

nlohmann::json section_or_error(Outcome<nlohmann::json> collected) {
  return collected ? *std::move(collected) : nlohmann::json{{"error", collected.error().text}};
}

}  // namespace ashlar::glusterd
