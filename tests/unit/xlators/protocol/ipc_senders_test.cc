// protocol/server admits each IPC request only from the senders that its table names.
#include <set>
#include <string_view>

#include "protocol/brick/ipc_requests.h"
#include "tests/unit/xlators/protocol/pair.h"

namespace ashlar {
namespace {

class IpcSendersTest : public PairTest {
 public:
  using Names = std::set<std::string_view>;

  IpcSendersTest() {
    script = [this](FakeChild& child) {
      child.on<Ipc>([this](Call&, Ipc& op) -> Result<Ipc::Reply> {
        arrived.insert(op.op);
        return Ipc::Reply{};
      });
    };
  }

  void give_brick_credentials() {
    server_options = {{"auth.login./b1.allow", "user"}, {"auth.login.user.password", "secret"}};
  }

  /// Sends every row that leaves protocol/client, and returns the names of those that succeed.
  Names admitted(std::int32_t pid) {
    Names names;
    for (const ipc_requests::Row& row : ipc_requests::table) {
      if (answered_by_client.contains(row.number)) continue;
      arrived.clear();
      const Result<Ipc::Reply> reply = send(Ipc{.op = row.number}, {.pid = pid});
      // Without the translators below it, the server has no lead and no checkpoints, but it has
      // admitted the request.
      const bool is_of_checkpoints =
          row.number == checkpoints::take_ipc || row.number == checkpoints::time_ipc;
      if (reply || (lead::is_request(row.number) && reply.error() == Errno::opnotsupp) ||
          (is_of_checkpoints && reply.error() == Errno::nosys))
        names.insert(row.name);
      else
        EXPECT_EQ(reply.error().code, Errno::perm) << row.name;
      EXPECT_EQ(arrived.contains(row.number), reply && !answered_by_server.contains(row.number))
          << row.name;
    }
    return names;
  }

  static Names joined(Names first, const Names& second) {
    first.insert(second.begin(), second.end());
    return first;
  }

  const std::set<std::uint32_t> answered_by_client = {
      lag::leave_ipc, lag::return_ipc, mapped_writes::hold_ipc, mapped_writes::release_ipc};
  const std::set<std::uint32_t> answered_by_server = {
      seal::set_ipc, lag::check_ipc, thin_arbiter_report::ipc, late_clients::query_ipc};
  const Names of_any_client = {"check brick",
                               "clone support",
                               "renew lease",
                               "probe receiver",
                               "begin replication",
                               "save progress",
                               "query lost writes",
                               "query peer counts",
                               "update peer counts",
                               "make loss final",
                               "set stray aside",
                               "report thin arbiter",
                               "begin name session",
                               "propose outcome",
                               "report outcomes",
                               "list name records",
                               "complete gfid",
                               "list pending changes",
                               "hold lead",
                               "release lead",
                               "query lead",
                               "list open records",
                               "migration support",
                               "create deleted file",
                               "take checkpoint",
                               "await checkpoint",
                               "report an absent peer",
                               "query record coverage"};
  const Names of_heal_daemon = joined(
      of_any_client, {"list damage", "last scrub", "name restored", "trim recent changes",
                      "list deleted files", "discard deleted file", "confirm blocks",
                      "confirm file", "check checksums", "outvote block", "postpone confirmation"});
  std::set<std::uint32_t> arrived;
};

INSTANTIATE_TEST_SUITE_P(Seeds, IpcSendersTest, testing::Values(1));

TEST_P(IpcSendersTest, AnOrdinaryClientGainsNothingByThePidOfTheDaemon) {
  give_brick_credentials();
  with([&] {
    EXPECT_EQ(admitted(100), of_any_client);
    EXPECT_EQ(admitted(pids::self_heal), of_any_client);
  });
}

TEST_P(IpcSendersTest, ATrustedClientMaySendAllButTheRequestsOfTheProcessItself) {
  give_brick_credentials();
  client_options = {{"username", "user"}, {"password", "secret"}};
  with([&] {
    EXPECT_EQ(admitted(pids::self_heal),
              joined(of_heal_daemon,
                     {"scan handles", "probe handle", "examine handle", "read journal",
                      "scan for changes", "journal status", "seal brick", "query late clients"}));
  });
}

TEST_P(IpcSendersTest, ABrickWithoutCredentialsKnowsTheDaemonByItsPid) {
  with([&] {
    EXPECT_EQ(admitted(100), of_any_client);
    EXPECT_EQ(admitted(pids::self_heal), of_heal_daemon);
  });
}

TEST_P(IpcSendersTest, NumbersThatAreNotInTheTableReachTheBrick) {
  give_brick_credentials();
  with([&] {
    for (const std::uint32_t number : {0U, 1U, 2U, 0x41ffff01U}) {
      EXPECT_TRUE(send(Ipc{.op = number})) << number;
      EXPECT_TRUE(arrived.contains(number)) << number;
    }
  });
}

}  // namespace
}  // namespace ashlar
