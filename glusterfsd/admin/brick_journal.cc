// Passes glusterd's request to features/changelog.
#include "glusterfsd/admin/brick_journal.h"

#include <nlohmann/json.hpp>
#include <string>

#include "glusterfsd/admin/brick_files.h"
#include "protocol/journal.h"

namespace ashlar {

Result<nlohmann::json> journal_status(Graph& graph) {
  Call call;
  Ipc op{.op = journal::status_ipc};
  TRY(const Ipc::Reply reply, brick_xlator(graph).fop(call, op));
  nlohmann::json answer = nlohmann::json::object();
  for (const auto& [key, value] : reply.xdata)
    answer[std::string(key.text())] = reply.xdata.get_int(key.text()).value_or(0);
  return answer;
}

}  // namespace ashlar
