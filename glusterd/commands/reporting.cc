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
  const std::shared_ptr<BrickProcess> process =
      found == nullptr ? nullptr : services.bricks.find(brick.volume, *found);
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

nlohmann::json service_on(Services& services, const Pool::Node& node, std::string_view operation,
                          const nlohmann::json& args, nlohmann::json otherwise) {
  if (node.contact.uuid == services.cluster.state().node) {
    const Outcome<nlohmann::json> own = listed_by(services, operation, args);
    check(own.has_value(), "a node can report on its own service");
    return *own;
  }
  otherwise["failure"] = "the node's glusterd is not connected";
  if (!node.is_connected) return otherwise;
  const auto reply =
      services.pool.ask(node, local_request(operation, args), std::chrono::seconds(5));
  if (reply && reply->op_ret == 0 && reply->data.is_object()) return reply->data;
  otherwise["failure"] =
      "the node does not report: " + (reply ? reply->op_errstr : describe(reply.error()));
  return otherwise;
}

nlohmann::json with_members(const nlohmann::json& object,
                            std::initializer_list<const char*> names) {
  nlohmann::json chosen = nlohmann::json::object();
  for (const char* name : names)
    if (object.contains(name)) chosen[name] = object[name];
  return chosen;
}

}  // namespace ashlar::glusterd
