// Converts the worker's status to JSON.
#include "glusterfsd/admin/georep_ops.h"

#include <nlohmann/json.hpp>
#include <string>
#include <variant>

#include "protocol/georep.h"

namespace ashlar {

Result<nlohmann::json> answer_georep_question(Graph& graph) {
  Call call{.pid = pids::gsyncd};
  Ipc request{.op = georep::ipc::status};
  TRY(const Ipc::Reply reply, graph.top().fop(call, request));
  nlohmann::json status = nlohmann::json::object();
  for (const auto& [key, value] : reply.xdata) {
    if (const auto* text = std::get_if<DictText>(&value))
      status[std::string(key.text())] = text->text;
    else
      status[std::string(key.text())] = reply.xdata.get_int(key.text()).value_or(0);
  }
  return status;
}

}  // namespace ashlar
