// How the control socket of a process dispatches requests.
#include "glusterfsd/admin/brick_ops.h"

#include <unistd.h>

#include <nlohmann/json.hpp>

#include "client/places.h"
#include "core/runtime/real_lane.h"
#include "protocol/recycle.h"
#include "rpc/client.h"
#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

class ControlSocket : public testing::Test {
 protected:
  /// Runs `body` while connected to a process whose graph is one FakeChild.
  void with_process(const std::function<void(FakeChild&)>& body) {
    static const XlatorModule module = {xlator_abi_hash(), "test/fake",
                                        &XlatorFactory<FakeChild>::make,
                                        &XlatorFactory<FakeChild>::options};
    XlatorLoader loader("");
    loader.add(module);
    const std::string path = testing::TempDir() + "/ashlar-control-" + std::to_string(::getpid());
    lane_.spawn([&] {
      const auto graph = *Graph::build({{"top", "test/fake", {}, {}}}, loader, lane_, 0, 16);
      BrickOps ops(lane_, {.graph = [&] { return graph.get(); }, .dump = [&] { ++dumps_; }});
      EXPECT_TRUE(ops.listen(path));
      RpcClient::Hooks hooks;
      hooks.find = [&]() -> Result<Endpoint> { return Endpoint::unix_socket(path); };
      RpcClient client(lane_, "test", std::move(hooks));
      client.start({}, {});
      while (!client.connection()) this_fiber::sleep_for(std::chrono::milliseconds(1));
      connection_ = client.connection();
      body(static_cast<FakeChild&>(graph->top()));
      connection_ = {};
      client.stop();
      ops.stop();
      lane_.stop();
    });
    lane_.run();
    ::unlink(path.c_str());
  }
  msg::BrickOpReply ask(std::uint32_t procedure, const nlohmann::json& question) {
    msg::BrickOpRequest request;
    request.input.dict.set_text(DictKey("question"), question.dump());
    return connection_->ask<msg::BrickOpReply>(msg::programs::brick_op, procedure, request, never)
        .value();
  }
  nlohmann::json answer(std::uint32_t procedure, const nlohmann::json& question) {
    return nlohmann::json::parse(
        ask(procedure, question).output.dict.get_text("answer").value_or("null"));
  }

  RealLane lane_;
  ConnectionPtr connection_;
  int dumps_ = 0;
};

TEST_F(ControlSocket, RefusesAnUnknownActionWithoutSideEffects) {
  with_process([&](FakeChild& top) {
    for (const std::uint32_t procedure : {msg::brick_status, msg::xlator_info, msg::xlator_op,
                                          msg::node_bitrot, msg::brick_operation})
      for (const char* action : {"unknown", ""})
        EXPECT_EQ(ask(procedure, {{"action", action}, {"what", action}, {"op", 1}}).op_errno,
                  EOPNOTSUPP)
            << procedure;
    EXPECT_EQ(ask(msg::xlator_op, {{"action", "statedump"}}).op_errno, EOPNOTSUPP);
    EXPECT_EQ(ask(99, {{"action", "statedump"}}).op_errno, EOPNOTSUPP);
    EXPECT_EQ(ask(msg::brick_operation, {{"action", 1}}).op_errno, EINVAL);
    EXPECT_EQ(dumps_, 0);
    EXPECT_TRUE(top.seen.empty());
  });
}

TEST_F(ControlSocket, WritesAStatedumpOnRequest) {
  with_process([&](FakeChild&) {
    EXPECT_EQ(ask(msg::brick_operation, {{"action", "statedump"}}).op_ret, 0);
    EXPECT_EQ(dumps_, 1);
  });
}

TEST_F(ControlSocket, ReportsItsVersion) {
  with_process([&](FakeChild&) {
    EXPECT_EQ(answer(msg::brick_status, {{"what", "version"}}),
              (nlohmann::json{{"version", places::version}}));
  });
}

TEST_F(ControlSocket, KeepsTheTextsAndNumbersOfAnIpcReplyApart) {
  with_process([&](FakeChild& top) {
    top.on<Ipc>([](Call&, Ipc& op) {
      EXPECT_EQ(op.op, recycle::status_ipc);
      Ipc::Reply reply;
      reply.xdata.set_text(DictKey("error"), "7");
      reply.xdata.set_uint(DictKey("removed"), 8);
      return reply;
    });
    EXPECT_EQ(answer(msg::brick_operation, {{"action", "recycle"}}),
              (nlohmann::json{{"error", "7"}, {"removed", 8}}));
  });
}

}  // namespace
}  // namespace ashlar
