// Looks up the root on a brick that is thought to be lost.
#include "glusterfsd/admin/lost_brick.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>

#include "glusterfsd/admin/heal_index.h"

namespace ashlar {

Result<nlohmann::json> check_lost_brick(Graph& graph, const nlohmann::json& question) {
  const std::string name = question.at("leaf").get<std::string>();
  Xlator* lost = graph.find(name);
  if (lost == nullptr || lost->parents().size() != 1)
    return fail(Errno::noent, "glustershd", fmt::format("the graph has no brick {}", name));
  Call call = heal_tool_call();
  Lookup lookup{.loc = Loc::of(graph.inodes().root())};
  const Result<Lookup::Reply> found = lost->fop(call, lookup);
  const bool is_lost = !found && found.error() == Errno::notconn;
  return nlohmann::json{
      {"is_replaceable", is_lost},
      {"obstacle",
       is_lost ? "" : "the brick still serves clients; start the glusterd of its node"}};
}

}  // namespace ashlar
