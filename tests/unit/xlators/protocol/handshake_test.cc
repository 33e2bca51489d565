// Which peers a handshake admits, and as what.
#include "protocol/compound_keys.h"
#include "protocol/peer_level.h"
#include "tests/unit/xlators/protocol/pair.h"

namespace ashlar {
namespace {

Dict with_flags(std::initializer_list<const char*> keys) {
  Dict dict;
  for (const char* key : keys) dict.set_int(DictKey(key), 1);
  return dict;
}

/// The keys by which the handshakes of the releases differ.
Dict client_of_0_3() { return with_flags({"ashlar.translator-pid", "ashlar.lag.answers-pings"}); }
Dict client_of_0_5() { return with_flags({"ashlar.translator-pid", "ashlar.lag.ping-timeout"}); }

TEST(PeerLevel, TellsTheKindsOfBricksApart) {
  EXPECT_EQ(peer_level::kind_of_brick({}), PeerKind::glusterfs);
  EXPECT_EQ(peer_level::kind_of_brick(with_flags({"ashlar.boot-id"})), std::nullopt);
  EXPECT_EQ(peer_level::kind_of_brick(with_flags({"ashlar.boot-id", "ashlar.peer-counts"})),
            PeerKind::previous);
  Dict reply;
  peer_level::add_to_reply({}, reply);
  EXPECT_EQ(peer_level::kind_of_brick(reply), PeerKind::current);
}

TEST(PeerLevel, TellsTheKindsOfClientsApart) {
  EXPECT_EQ(peer_level::kind_of_client({}), PeerKind::glusterfs);
  EXPECT_EQ(peer_level::kind_of_client(client_of_0_3()), std::nullopt);
  EXPECT_EQ(peer_level::kind_of_client(client_of_0_5()), PeerKind::previous);
  Dict request;
  peer_level::add_to_request(request);
  EXPECT_EQ(peer_level::kind_of_client(request), PeerKind::current);
}

TEST(PeerLevel, LeavesTheDecisionToALaterRelease) {
  EXPECT_EQ(peer_level::kind_at(protocol_level + 1), PeerKind::current);
  EXPECT_EQ(peer_level::kind_at(protocol_level - 1), PeerKind::previous);
  EXPECT_EQ(peer_level::kind_at(protocol_level - 2), std::nullopt);
}

/// A brick that answers SETVOLUME with the given keys.
class RecordedBrick final : public Program {
 public:
  explicit RecordedBrick(Dict keys)
      : Program(msg::programs::handshake, "Handshake"), keys_(std::move(keys)) {}
  void serve(IncomingCall& call) override {
    call.reply_message(msg::SetvolumeReply{.dict = {keys_}});
  }

 private:
  const Dict keys_;
};

class NoFops final : public Program {
 public:
  NoFops() : Program(msg::programs::glfs4, "Fops") {}
  void serve(IncomingCall& call) override { call.refuse(onc::AcceptStatus::procedure_unavailable); }
};

class HandshakeTest : public PairTest {
 protected:
  using Body = std::function<void(Connection&, const msg::SetvolumeReply&)>;

  /// Greets the brick with these keys, as a client that is always the same.
  void greet(Dict keys, const Body& body) {
    keys.set_text(DictKey("remote-subvolume"), brick_path);
    keys.set_text(DictKey("process-uuid"), fmt::format("HOST:old-RECON_NO:-{}", greetings_++));
    keys.set_int(DictKey("fops-version"), msg::programs::glfs4.number);
    const auto ask = [&](Connection& connection) -> Result<Void> {
      connection.set_flavor(onc::Flavor::glusterfs_v3);
      TRY(const auto reply,
          connection.ask<msg::SetvolumeReply>(msg::programs::handshake, msg::setvolume,
                                              msg::SetvolumeRequest{.dict = {keys}}, never));
      body(connection, reply);
      return Void{};
    };
    ASSERT_TRUE(with_connection(lane, Endpoint::sim("brick"), {}, {}, "old", ask));
  }
  void expect_refusal(const Dict& keys, Errno code, std::string_view words) {
    greet(keys, [&](Connection&, const msg::SetvolumeReply& reply) {
      EXPECT_EQ(reply.op_errno, static_cast<int>(code));
      EXPECT_TRUE(reply.dict.dict.get_text("ERROR").value_or("").contains(words));
    });
  }
  void expect_admission(const Dict& keys) {
    greet(keys, [](Connection&, const msg::SetvolumeReply& reply) { EXPECT_EQ(reply.op_ret, 0); });
  }
  std::vector<RefusedClient> refused() const {
    return dynamic_cast<const RefusalSource&>(brick->top()).refused_clients();
  }
  template <class F>
  void expect_expulsion_for(const F& op) {
    greet(client_of_0_5(), [&](Connection& connection, const msg::SetvolumeReply&) {
      struct Anonymous final : glfs4::FdNumbers {
        std::int64_t number(Fd&) override { return glfs4::no_fd; }
      } numbers;
      XdrWriter out = connection.begin_call(msg::programs::glfs4, F::procedure, Call{});
      glfs4::encode_request(out, op, numbers);
      EXPECT_FALSE(connection.call(std::move(out), {}, {}));
      EXPECT_FALSE(connection.is_open());
    });
    expect_refusal(client_of_0_5(), Errno::proto, "upgrade it to 0.5.0 first");
  }
  /// Whether a client uses a brick that replies with these keys.
  bool uses_brick(const Dict& keys) {
    RecordedBrick handshake(keys);
    NoFops fops;
    RpcServer server(lane, "old", {}, {});
    server.add(handshake);
    server.add(fops);
    EXPECT_TRUE(server.listen(Endpoint::sim("old")));
    client->stop();
    events.clear();
    client_options["remote-host"] = "old";
    start_client();
    this_fiber::sleep_for(std::chrono::seconds(10));
    const bool is_used = count<ChildUp>() > 0;
    server.stop();
    return is_used;
  }

 private:
  int greetings_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Seeds, HandshakeTest, testing::Values(1));

TEST_P(HandshakeTest, AClientOfThePreviousReleaseGetsTheFlagsThatItReads) {
  with([&] {
    Dict keys = client_of_0_5();
    keys.merge(with_flags({"ashlar.reopens", "ashlar.lag.notices"}));
    greet(keys, [](Connection&, const msg::SetvolumeReply& reply) {
      for (const char* flag :
           {"ashlar.fenced", "ashlar.reopens", "ashlar.lag.notices", "ashlar.accepts-groups",
            "ashlar.translator-pid", "ashlar.accepts-trace", "ashlar.accepts-write-follows",
            "ashlar.clone.known", "ashlar.accepts-relay", "ashlar.rename-expected",
            "ashlar.atomic-put", "ashlar.peer-counts", "ashlar.locked-objects"})
        EXPECT_EQ(reply.dict.dict.get_int(flag), 1) << flag;
    });
  });
}

TEST_P(HandshakeTest, AnEarlierClientIsRefusedAndListedWhileItRetries) {
  with([&] {
    expect_refusal(client_of_0_3(), Errno::proto, "upgrade it to 0.5.0 first");
    expect_refusal(client_of_0_3(), Errno::proto, "upgrade it to 0.5.0 first");
    ASSERT_EQ(refused().size(), 1U);
    EXPECT_EQ(refused().front().cause, RefusedClient::Cause::old_release);
    this_fiber::sleep_for(std::chrono::minutes(1));
    EXPECT_TRUE(refused().empty());
  });
}

TEST_P(HandshakeTest, AClientWhoseNameSessionIgnoresTheTrashIsExpelled) {
  with([&] { expect_expulsion_for(Ipc{.op = name_votes::hello_ipc}); });
}

TEST_P(HandshakeTest, AClientThatReadsNoWriteStateIsExpelled) {
  with([&] {
    Inodelk lock{.loc = Loc::of(inode(20))};
    compound_keys::add(lock.xdata, compound_keys::along, with_flags({"ashlar.whole-writes"}));
    expect_expulsion_for(lock);
  });
}

TEST_P(HandshakeTest, AClientRefusesOnlyABrickOfAnEarlierRelease) {
  with([&] {
    EXPECT_TRUE(uses_brick({}));
    EXPECT_TRUE(uses_brick(with_flags({"ashlar.fenced", "ashlar.peer-counts"})));
    EXPECT_FALSE(uses_brick(with_flags({"ashlar.fenced", "ashlar.boot-id"})));
  });
}

TEST_P(HandshakeTest, ABrickServesNoClientThatMeansAnother) {
  server_options["ashlar.brick-id"] = "v-client-1@node";
  client_options["ashlar.brick-id"] = "v-client-2@other";
  with([&] {
    this_fiber::sleep_for(std::chrono::seconds(10));
    EXPECT_EQ(count<ChildUp>(), 0);
    EXPECT_EQ(count<ChildDown>(), 1);
    EXPECT_EQ(count<AuthFailed>(), 0);
    ASSERT_EQ(refused().size(), 1U);
    EXPECT_EQ(refused().front().cause, RefusedClient::Cause::wrong_brick);
    server_options["ashlar.brick-id"] = "v-client-2@other";
    restart_brick();
    this_fiber::sleep_for(std::chrono::seconds(10));
    EXPECT_EQ(count<ChildUp>(), 1);
  });
}

TEST_P(HandshakeTest, ABrickComparesAsMuchOfTheIdAsAClientOfGlusterfsSends) {
  server_options["ashlar.brick-id"] = "v-client-1@node";
  const auto meaning = [](const char* id) {
    Dict keys;
    keys.set_text(handshake_keys::brick_id, id);
    return keys;
  };
  with([&] {
    for (const char* id : {"", "v-client-1", "v-client-1@node"}) expect_admission(meaning(id));
    for (const char* id : {"v-client-10", "v-client-1@replaced", "v-client-0@node", "thin-arbiter"})
      expect_refusal(meaning(id), Errno::nxio, "leads to brick v-client-1@node");
  });
}

TEST_P(HandshakeTest, ABrickAdmitsNoLinkThatIsMeantForAnother) {
  server_options = {{"ashlar.brick-id", "v-client-1@node"},
                    {"auth.login./b1.allow", "user"},
                    {"auth.login.user.password", "secret"}};
  with([&] {
    for (const std::string name : {"v-client-0", "v-client-1"}) {
      Errno error = Errno::ok;
      server::PeerLink link(
          lane, "link", {.host = "brick", .path = brick_path, .name = name},
          {.username = "user", .password = "secret", .transport = {}, .sim_name = "peer"},
          {.connected = {}, .failed = [&](const Error& failure) { error = failure.code; }});
      this_fiber::sleep_for(std::chrono::seconds(1));
      EXPECT_EQ(link.is_connected(), name == "v-client-1");
      EXPECT_EQ(error, name == "v-client-1" ? Errno::ok : Errno::nxio);
      link.stop();
    }
  });
}

}  // namespace
}  // namespace ashlar
