// Authorizes and dispatches the requests that glusterd sends to the control socket.
#include "glusterfsd/admin/brick_ops.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/places.h"
#include "glusterfsd/admin/brick_bitrot.h"
#include "glusterfsd/admin/brick_files.h"
#include "glusterfsd/admin/brick_monitor.h"
#include "glusterfsd/admin/brick_profile.h"
#include "glusterfsd/admin/brick_qos.h"
#include "glusterfsd/admin/brick_status.h"
#include "glusterfsd/admin/heal_ops.h"
#include "glusterfsd/admin/lost_brick.h"
#include "glusterfsd/admin/quota_ops.h"
#include "glusterfsd/admin/rebalance_ops.h"
#include "glusterfsd/admin/snapshot_ops.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/check/messages.h"
#include "protocol/cluster/lead.h"
#include "protocol/georep.h"
#include "protocol/journal.h"
#include "protocol/json/bytes.h"
#include "protocol/recycle.h"
#include "protocol/s3/status.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

Result<Json> question_of(const msg::BrickOpRequest& request) {
  const auto text = request.input.dict.get_text("question");
  Json question = json_bytes::parse(text.value_or(""));
  if (question.is_object()) return question;
  return fail(Errno::inval, "brick", "the request has no question; is glusterd of this release?");
}

/// Waits until the barrier option, which arrives with the new volfile, is in effect. Suspends.
/// errors  timedout: the volfile did not arrive
Result<Json> await_barrier(Graph& graph, const Json& question) {
  const bool is_up = question.at("is_up");
  constexpr Nanos wait_max = std::chrono::seconds(10), pause = std::chrono::milliseconds(5);
  const auto holds = [&](const XlatorSpec& one) {
    const auto option = one.options.find("barrier");
    return one.type == "features/barrier" && option != one.options.end() &&
           option_text::parse_bool(option->second) == is_up;
  };
  const Nanos end = graph.lane().now() + wait_max;
  while (std::ranges::none_of(graph.spec(), holds)) {
    if (graph.lane().now() >= end)
      return fail(Errno::timedout, "brick",
                  "the volfile with the new barrier setting did not arrive within 10 s");
    if (this_fiber::sleep_for(pause) == Wake::canceled) return fail(Errno::canceled);
  }
  return Json::object();
}

Result<Json> answer_clear_locks(Graph& graph, const Json& question) {
  TRY(std::string cleared, clear_locks(graph, {.path = question.at("path"),
                                               .kind = question.at("kind"),
                                               .type = question.at("type"),
                                               .range = question.at("opts")}));
  return Json{{"cleared", std::move(cleared)}};
}

Result<Json> answer_blame(Graph& graph, const Json& question) {
  TRY_VOID(blame_replicas(graph, question.at("counters"), question.at("is_granular")));
  return Json{{"has_noted", true}};
}

/// errors  those of the sync, after which the brick is unverified. Suspends.
Result<Json> answer_checkpoint(Graph& graph, const Json&) {
  Call call{.pid = pids::self_heal};
  Setxattr op{.loc = Loc::of(graph.inodes().root())};
  op.dict.set_int(recovery_keys::checkpoint, 0);
  TRY_VOID(brick_xlator(graph).fop(call, op));
  return Json::object();
}

Result<Json> answer_salvage(Graph& graph, const Json& question) {
  const std::optional<Gfid> gfid = Gfid::parse(question.at("gfid").get<std::string>());
  if (!gfid) return fail(Errno::inval, "brick", "the request has an invalid gfid");
  const salvage::NewFile new_file{Gfid::parse(question.value("new_gfid", "")).value_or(Gfid()),
                                  question.value("bytes", std::uint64_t{0}),
                                  question.value("fragment_bytes", std::uint64_t{0})};
  const salvage::Request request{question.at("verb").get<salvage::Verb>(), *gfid,
                                 question.at("text"), new_file};
  TRY(const salvage::Reply reply,
      fsck::ask<salvage::Reply>(brick_xlator(graph), {}, salvage::control_ipc, request));
  Json copies = Json::array();
  for (const salvage::Copy& copy : reply.copies)
    copies.push_back({{"gfid", copy.gfid.text()},
                      {"removed_s", copy.removed_s},
                      {"bytes", copy.bytes},
                      {"path", copy.path},
                      {"is_rolled_back", copy.is_rolled_back},
                      {"version", copy.version},
                      {"file_bytes", copy.file_bytes}});
  return Json{{"count", reply.count}, {"copies", std::move(copies)}};
}

struct RequestHandler {
  msg::BrickOpProc procedure;
  std::string_view action;  ///< Empty for all remaining actions of the procedure.
  std::function<Result<Json>(Graph&, const Json&)> answer;
};

/// `name` is the name in the request, which for a brick is its directory.
std::vector<RequestHandler> request_handlers(const BrickOps::Process& process,
                                             const std::string& name) {
  return {
      {msg::brick_status, "version",
       [](Graph&, const Json&) { return Json{{"version", places::version}}; }},
      {msg::brick_status, "journal",
       [](Graph& graph, const Json&) {
         return ipc_as_json(brick_xlator(graph), {.op = journal::status_ipc});
       }},
      {msg::brick_status, "qos", brick_qos_counters},
      {msg::brick_status, "lead",
       [](Graph& graph, const Json&) { return ipc_as_json(graph.top(), {.op = lead::state_ipc}); }},
      {msg::brick_status, "client-list",
       [](Graph& graph, const Json& question) {
         return question.contains("check") ? checked_client_list(graph)
                                           : brick_status(graph, "client-list");
       }},
      {msg::brick_status, "",
       [](Graph& graph, const Json& question) { return brick_status(graph, question.at("what")); }},
      {msg::xlator_info, "monitor",
       [&](Graph& graph, const Json& question) {
         return answer_monitor_question(graph, name, question.at("what"));
       }},
      {msg::xlator_info, "top",
       [&](Graph& graph, const Json& question) { return brick_top_lists(graph, name, question); }},
      {msg::xlator_info, "profile", brick_profile},
      {msg::xlator_op, "georep",  // the request also renews the worker's lease
       [](Graph& graph, const Json&) {
         return ipc_as_json(graph.top(), {.op = georep::ipc::status}, {.pid = pids::gsyncd});
       }},
      {msg::xlator_op, "heal", answer_heal_question},
      {msg::xlator_op, "heal-progress", report_heal_progress},
      {msg::xlator_op, "lost-brick", check_lost_brick},
      {msg::xlator_op, "rebalance", answer_rebalance_question},
      {msg::node_bitrot, "status", bitrot_status},
      {msg::node_bitrot, "damage", bitrot_status},
      {msg::node_bitrot, "scrub", start_scrub},
      {msg::node_bitrot, "accept", accept_damage},
      {msg::brick_operation, "barrier", await_barrier},
      {msg::brick_operation, "blame", answer_blame},
      {msg::brick_operation, "checkpoint", answer_checkpoint},
      {msg::brick_operation, "clear-locks", answer_clear_locks},
      {msg::brick_operation, "force-lead",
       [](Graph& graph, const Json&) { return ipc_as_json(graph.top(), {.op = lead::force_ipc}); }},
      {msg::brick_operation, "quota", answer_quota_question},
      {msg::brick_operation, "salvage", answer_salvage},
      {msg::brick_operation, "snapshot", answer_snapshot_question},
      {msg::brick_operation, "recycle",
       [](Graph& graph, const Json&) {
         return ipc_as_json(graph.top(), {.op = recycle::status_ipc});
       }},
      {msg::brick_operation, "s3",
       [](Graph& graph, const Json&) { return ipc_as_json(graph.top(), {.op = s3::status_ipc}); }},
      {msg::brick_operation, "statedump",
       [&](Graph&, const Json&) {
         process.dump();
         return Json::object();
       }},
  };
}

}  // namespace

BrickOps::BrickOps(Lane& lane, Process process)
    : Program(msg::programs::brick_op, "Gluster Brick operations"),
      process_(std::move(process)),
      server_(lane, "brick-op", {}, {}) {
  server_.add(*this);
}

Result<Void> BrickOps::listen(const std::string& path) {
  // A socket that a killed process left behind would keep us from listening.
  offload_brief([&] { ::unlink(path.c_str()); });
  TRY_VOID(server_.listen(Endpoint::unix_socket(path)));
  return Void{};
}

void BrickOps::serve(IncomingCall& call) {
  // The socket's mode keeps other users out, unless it has been changed.
  if (!call.connection().peer().is_privileged) {
    return call.reply_message(msg::BrickOpReply{
        .op_ret = -1, .op_errno = EPERM, .op_errstr = "only root may use the control socket"});
  }
  XdrReader in(call.arguments());
  Result<msg::BrickOpRequest> request = xdr::read<msg::BrickOpRequest>(in);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  const bool is_terminate = call.procedure() == msg::terminate;
  if (is_terminate && !process_.brick.empty() && request->name != process_.brick) {
    return call.reply_message(
        msg::BrickOpReply{.op_ret = -1,
                          .op_errno = ENOENT,
                          .op_errstr = "this process serves the brick " + process_.brick});
  }
  msg::BrickOpReply reply;
  if (Result<Json> json = is_terminate ? Json::object() : answer(call.procedure(), *request)) {
    reply.output.dict.set_text(DictKey("answer"), json_bytes::encode(*json));
  } else {
    reply.op_ret = -1;
    reply.op_errno = static_cast<std::int32_t>(json.error().code);
    reply.op_errstr = json.error().detail.empty() ? describe(json.error()) : json.error().detail;
  }
  call.reply_message(reply);
  if (is_terminate) process_.terminate();
}

Result<Json> BrickOps::answer(std::uint32_t procedure, const msg::BrickOpRequest& request) {
  Graph* graph = process_.graph();
  if (!graph) return fail(Errno::again, "brick", "the brick is still starting; try again");
  TRY(const Json question, question_of(request));
  try {
    const std::string action = question.at(procedure == msg::brick_status ? "what" : "action");
    for (const RequestHandler& handler : request_handlers(process_, request.name))
      if (handler.procedure == procedure && (handler.action == action || handler.action.empty()))
        return handler.answer(*graph, question);
    return fail(Errno::opnotsupp, "brick",
                fmt::format("this process does not support the action \"{}\" of procedure {}; "
                            "restart it so that it runs the same release as glusterd",
                            action, procedure));
  } catch (const Json::exception& error) {
    return fail(Errno::inval, "brick",
                fmt::format("invalid request from glusterd: {}", error.what()));
  }
}

}  // namespace ashlar
