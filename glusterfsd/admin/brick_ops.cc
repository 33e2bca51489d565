// Authorizes and dispatches the requests that glusterd sends to the control socket.
#include "glusterfsd/admin/brick_ops.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "glusterfsd/admin/brick_bitrot.h"
#include "glusterfsd/admin/brick_files.h"
#include "glusterfsd/admin/brick_journal.h"
#include "glusterfsd/admin/brick_monitor.h"
#include "glusterfsd/admin/brick_profile.h"
#include "glusterfsd/admin/brick_qos.h"
#include "glusterfsd/admin/brick_status.h"
#include "glusterfsd/admin/georep_ops.h"
#include "glusterfsd/admin/heal_ops.h"
#include "glusterfsd/admin/lost_brick.h"
#include "glusterfsd/admin/quota_ops.h"
#include "glusterfsd/admin/rebalance_ops.h"
#include "glusterfsd/admin/snapshot_ops.h"
#include "protocol/json/bytes.h"
#include "protocol/recycle.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

Result<Json> question_of(const msg::BrickOpRequest& request) {
  const auto text = request.input.dict.get_text("question");
  Json question = json_bytes::parse(text.value_or(""));
  if (question.is_object()) return question;
  return fail(Errno::inval, "brick", "the request has no question; is glusterd of this release?");
}

std::unexpected<Error> unknown_action(const Json& question) {
  return fail(Errno::opnotsupp, "brick",
              fmt::format("this process does not support the action {}; restart it so that it runs "
                          "the same release as glusterd",
                          question.at("action").dump()));
}

/// Waits until the barrier option, which arrives with the new volfile, is in effect. Suspends.
/// errors  timedout: the volfile did not arrive
Result<Void> await_barrier(const Graph& graph, bool is_up) {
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
  return Void{};
}

Result<Json> recycle_status(Graph& graph) {
  Call call;
  Ipc op{.op = recycle::status_ipc};
  TRY(const Ipc::Reply reply, graph.top().fop(call, op));
  Json status = Json::object();
  for (const auto& [key, value] : reply.xdata) {
    const auto* text = std::get_if<DictText>(&value);
    status[std::string(key.text())] =
        text ? Json(text->text) : Json(reply.xdata.get_int(key.text()).value_or(0));
  }
  return status;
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
    switch (procedure) {
      case msg::brick_status:
        if (question.at("what") == "journal") return journal_status(*graph);
        if (question.at("what") == "qos") return brick_qos_counters(*graph);
        return brick_status(*graph, question.at("what"));
      case msg::xlator_info:
        if (question.at("action") == "monitor")
          return answer_monitor_question(*graph, request.name, question.at("what"));
        if (question.at("action") == "top") return brick_top_lists(*graph, request.name, question);
        if (question.at("action") == "profile") return brick_profile(*graph, question);
        return unknown_action(question);
      case msg::xlator_op:
        if (question.at("action") == "georep") return answer_georep_question(*graph);
        if (question.at("action") == "lost-brick") return check_lost_brick(*graph, question);
        if (question.at("action") == "remaining-bricks")
          return check_remaining_bricks(*graph, question);
        if (question.at("action") == "rebalance")
          return answer_rebalance_question(*graph, question);
        if (question.at("action") == "heal" || question.at("action") == "heal-progress")
          return answer_heal_question(*graph, question);
        return unknown_action(question);
      case msg::node_bitrot:
        return answer_bitrot_question(*graph, question);
      case msg::brick_operation:
        return operate(*graph, question);
      default:
        return fail(
            Errno::opnotsupp, "brick",
            fmt::format("brick operation {} of {} is not supported yet", procedure, request.name));
    }
  } catch (const Json::exception& error) {
    return fail(Errno::inval, "brick",
                fmt::format("invalid request from glusterd: {}", error.what()));
  }
}

Result<Json> BrickOps::operate(Graph& graph, const Json& question) {
  if (question.at("action") == "clear-locks") {
    TRY(std::string cleared, clear_locks(graph, {.path = question.at("path"),
                                                 .kind = question.at("kind"),
                                                 .type = question.at("type"),
                                                 .range = question.at("opts")}));
    return Json{{"cleared", std::move(cleared)}};
  }
  if (question.at("action") == "quota") return answer_quota_question(graph, question);
  if (question.at("action") == "snapshot") return answer_snapshot_question(graph, question);
  if (question.at("action") == "recycle") return recycle_status(graph);
  if (question.at("action") == "blame") {
    TRY_VOID(blame_replicas(graph, question.at("counters"), question.at("is_granular")));
    return Json{{"has_noted", true}};
  }
  if (question.at("action") == "barrier") {
    TRY_VOID(await_barrier(graph, question.at("is_up")));
    return Json::object();
  }
  if (question.at("action") != "statedump") return unknown_action(question);
  process_.dump();
  return Json::object();
}

}  // namespace ashlar
