// Passes glusterd's requests about snapshots to features/locks and storage/posix.
#include "glusterfsd/admin/snapshot_ops.h"

#include <nlohmann/json.hpp>
#include <string>

#include "glusterfsd/admin/brick_files.h"
#include "protocol/brick/held_files.h"
#include "protocol/snapshot.h"

namespace ashlar {
namespace {

/// A copy of an unverified brick would present changes that the brick has lost as complete.
Result<Void> check_brick_verified(Graph& graph) {
  Call call;
  Getxattr op{.loc = Loc::of(graph.inodes().root()),
              .name_ = std::string(recovery_keys::unverified_since.text)};
  if (!brick_xlator(graph).fop(call, op)) return Void{};
  return fail(Errno::again, "brick",
              "the brick may have lost recent changes, and self-heal has not yet compared it with "
              "its peers; try again when \"gluster volume heal VOLNAME info\" no longer says so");
}

}  // namespace

Result<nlohmann::json> answer_snapshot_question(Graph& graph, const nlohmann::json& question) {
  namespace fields = capture::fields;
  if (question.at("request") == capture::requests::prepare && question.value("is_redundant", false))
    TRY_VOID(check_brick_verified(graph));
  Ipc op{.op = capture::control_ipc};
  for (const KeyName key : {fields::request, fields::directory, fields::volume_id,
                            fields::keep_free, fields::volume_xattrs, fields::changes})
    op.xdata.set_text(key, question.value(std::string(key.text), ""));
  // The request must not queue in performance/io-threads behind the changes that it has paused.
  Xlator* first = &brick_xlator(graph);
  Xlator* records = nullptr;
  for (const auto& xlator : graph.xlators()) {
    if (xlator->type() == "features/locks") first = xlator.get();
    if (xlator->type() == held_files::holder_type) records = xlator.get();
  }
  const std::string request = question.at("request");
  nlohmann::json answer = {{"state", capture::states::prepared}};
  if (request != capture::requests::hold_names && request != capture::requests::finish_names &&
      request != capture::requests::release_names) {
    TRY(answer, ipc_as_json(*first, op));
  }
  if (records == nullptr) return answer;
  TRY(const nlohmann::json of_names, ipc_as_json(*records, std::move(op)));
  for (const auto& [key, value] : of_names.items()) {
    const std::string earlier = answer.value(key, "");
    answer[key] = (earlier.empty() ? "" : earlier + "; ") + value.get<std::string>();
  }
  return answer;
}

}  // namespace ashlar
