// Relayed writes: a payload leaves the client once, and no failure of the relay reaches the caller.
#include "protocol/streams/relay.h"

#include "rpc/client.h"
#include "tests/unit/xlators/cluster/replicate/stream_test.h"
#include "xlators/protocol/server/relay/messages.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class Relayed : public StreamTest {
 public:
  static OptionMap brick_options(std::size_t brick, std::size_t data_bricks = 3) {
    std::string peers;
    for (std::size_t peer = 0; peer < data_bricks; ++peer)
      if (peer != brick)
        peers +=
            fmt::format("{}{}={}:/brick", peers.empty() ? "" : ",", peer, SimGroup::host(peer));
    return {{"ashlar.relay-peers", peers},
            {"auth.login./brick.allow", "user"},
            {"auth.login.user.password", "secret"}};
  }
  /// Without write-behind, so that each write is one transaction.
  static SimGroup::Plan relaying(bool has_arbiter = false) {
    return {.has_arbiter = has_arbiter,
            .options = {{"ashlar.relay-writes", "always"}, {"quorum-type", "auto"}},
            .server_options = [=](std::size_t brick) {
              return brick_options(brick, has_arbiter ? 2 : 3);
            }};
  }

  /// Adds `count` writes of an odd size to the file. Returns how often their data left the client.
  double copies_sent(SimGroup& group, GroupClient& client, const FdPtr& fd, std::size_t count = 1) {
    constexpr std::size_t write_bytes = mib + 13;
    std::uint64_t sent = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(client.graph(), brick).on_bytes = [&](auto fop, auto, std::uint64_t size) {
        sent += fop == "write" ? size : 0;
        return Errno::ok;
      };
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t offset = bytes.size();
      bytes = content(offset + write_bytes);
      const auto reply = client.write(fd, offset, std::string_view(bytes).substr(offset));
      EXPECT_TRUE(reply && reply->written == write_bytes);
    }
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(client.graph(), brick).on_bytes = {};
    return static_cast<double>(sent) / static_cast<double>(count * write_bytes);
  }
  /// As with_file(), after the first write, from whose replies the client learns who relays.
  bool after_first_write(const SimGroup::Plan& plan,
                         const std::function<void(SimGroup&, GroupClient&, const FdPtr&)>& body) {
    return with_file(1, plan, [&](SimGroup& group, GroupClient& client, const FdPtr& fd) {
      bytes.clear();
      EXPECT_EQ(copies_sent(group, client, fd), 3);
      body(group, client, fd);
    });
  }
  static std::uint64_t buffered(SimGroup& group, std::size_t brick) {
    constexpr std::string_view key = "relay-buffer-bytes=";
    StateDump dump;
    group.server(brick).dump(dump);
    return std::stoull(dump.text().substr(dump.text().find(key) + key.size()));
  }
  /// Sends one brick a relayed write that no other brick gets.
  static Errno send_alone(GroupClient& client, const FdPtr& fd, const relay::Request& request,
                          const Payload& part) {
    Write op{.fd = Fd::anonymous(fd->inode(), O_RDWR), .data = part};
    relay::add_to(op.xdata, request);
    Call call;
    const auto reply = client.graph().find("leaf-0")->fop(call, op);
    return reply ? Errno::ok : reply.error().code;
  }

  std::string bytes;  ///< What the file must contain.
};

TEST_F(Relayed, APayloadLeavesTheClientOnce) {
  for (const bool has_arbiter : {false, true})
    REQUIRE_BRICKS(
        after_first_write(relaying(has_arbiter), [&](auto& group, auto& client, auto& fd) {
          EXPECT_EQ(copies_sent(group, client, fd, 4), 1);
          EXPECT_EQ(buffered(group, 0), 0u);
          expect_everywhere(group, bytes);
        }));
}

TEST_F(Relayed, NothingIsRelayedIfTheOptionIsOff) {
  SimGroup::Plan plan = relaying();
  plan.options["ashlar.relay-writes"] = "off";
  REQUIRE_BRICKS(after_first_write(plan, [&](auto& group, auto& client, auto& fd) {
    EXPECT_EQ(copies_sent(group, client, fd, 2), 3);
  }));
}

TEST_F(Relayed, ABrickThatDoesNotTakePartGetsTheWholePayload) {
  SimGroup::Plan plan = relaying();
  plan.server_options = [](std::size_t brick) {
    return brick == 1 ? OptionMap() : brick_options(brick);
  };
  REQUIRE_BRICKS(after_first_write(plan, [&](auto& group, auto& client, auto& fd) {
    EXPECT_EQ(copies_sent(group, client, fd, 2), 2);
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Relayed, BricksThatCannotReachEachOtherCostOneDelay) {
  REQUIRE_BRICKS(after_first_write(relaying(), [&](auto& group, auto& client, auto& fd) {
    const auto delay_of_a_write = [&] {
      const Nanos began = client.graph().lane().now();
      copies_sent(group, client, fd);
      return client.graph().lane().now() - began;
    };
    group.network.refuse("host0@host1", true);
    EXPECT_LT(delay_of_a_write(), server::relay_wait_max + 100ms);
    EXPECT_EQ(copies_sent(group, client, fd), 3);
    this_fiber::sleep_for(15s);
    EXPECT_LT(delay_of_a_write(), 100ms);
    expect_everywhere(group, bytes);
    EXPECT_EQ(buffered(group, 0), 0u);
    group.network.refuse("host0@host1", false);
    this_fiber::sleep_for(30s);
    EXPECT_EQ(copies_sent(group, client, fd), 1);
  }));
}

TEST_F(Relayed, ASilentConnectionBetweenBricksFailsNoWrite) {
  REQUIRE_BRICKS(after_first_write(relaying(), [&](auto& group, auto& client, auto& fd) {
    EXPECT_EQ(copies_sent(group, client, fd), 1);
    group.network.black_hole("host0@host2", true);
    EXPECT_EQ(copies_sent(group, client, fd), 2);
    this_fiber::sleep_for(15s);
    EXPECT_EQ(copies_sent(group, client, fd), 1);
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Relayed, ABrickWithAnotherPasswordGetsNoPart) {
  SimGroup::Plan plan = relaying();
  plan.server_options = [](std::size_t brick) {
    OptionMap options = brick_options(brick);
    options["auth.login.user.password"] += std::to_string(brick);
    return options;
  };
  REQUIRE_BRICKS(after_first_write(plan, [&](auto& group, auto& client, auto& fd) {
    EXPECT_EQ(copies_sent(group, client, fd), 4);
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Relayed, AFetchWithoutALoginIsRefused) {
  REQUIRE_BRICKS(after_first_write(relaying(), [&](auto&, auto& client, auto& fd) {
    const relay::Plan plan{.token = Gfid::reserved(7), .holders = 0b1001, .size = 8};
    EXPECT_EQ(send_alone(client, fd, {plan, 0}, Payload(IoBuf::copy_of("part"))), relay::failed);
    const auto fetch = [&](Connection& connection) -> Result<Void> {
      XdrWriter out = connection.begin_call(server::relay_program, server::relay_fetch, Call{});
      out.gfid(fd->gfid());
      out.gfid(plan.token);
      out.u32(0);
      TRY(const Connection::Reply reply, connection.call(std::move(out), {}, {}));
      EXPECT_EQ(reply.results.size(), 4u);
      EXPECT_EQ(static_cast<Errno>(XdrReader(reply.results).u32()), Errno::acces);
      return Void{};
    };
    EXPECT_TRUE(with_connection(client.graph().lane(), Endpoint::sim("host0"), {}, {}, "t", fetch));
  }));
}

TEST_F(Relayed, AMalformedRequestChangesNothing) {
  REQUIRE_BRICKS(after_first_write(relaying(), [&](auto& group, auto& client, auto& fd) {
    const Payload part(IoBuf::copy_of("part"));
    const Gfid token = Gfid::reserved(7);
    EXPECT_EQ(send_alone(client, fd, {{token, 0, 8}, 0}, part), Errno::inval);
    EXPECT_EQ(send_alone(client, fd, {{token, 0b11, 8}, 32}, part), Errno::inval);
    EXPECT_EQ(send_alone(client, fd, {{token, 0b11, UINT32_MAX}, 0}, part), Errno::inval);
    EXPECT_EQ(send_alone(client, fd, {{token, 0b11, 100}, 0}, part), relay::failed);
    EXPECT_EQ(send_alone(client, fd, {{token, 0b110, 8}, 0}, {}), relay::failed);
    EXPECT_EQ(send_alone(client, fd, {{token, 0b11, 8}, 0}, part), relay::failed);
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Relayed, PartsThatNobodyFetchesAreBoundedAndExpire) {
  REQUIRE_BRICKS(after_first_write(relaying(), [&](auto& group, auto& client, auto& fd) {
    const Payload part(IoBuf::copy_of(content(8 * mib)));
    for (std::uint8_t i = 0; i < 18; ++i)
      EXPECT_EQ(send_alone(client, fd, {{Gfid::reserved(i), 0b1001, 16 * mib}, 0}, part),
                relay::failed);
    EXPECT_EQ(buffered(group, 0), 128 * mib);
    settle();
    EXPECT_EQ(buffered(group, 0), 0u);
  }));
}

TEST_F(Relayed, ABrickThatDiesInMidStreamFailsNoWrite) {
  for (std::size_t victim = 0; victim < 3; ++victim)
    REQUIRE_BRICKS(
        with_file(victim, with_write_behind(relaying()), [&](auto& group, auto& client, auto& fd) {
          Nursery killer;
          bool is_killed = false;
          SimGroup::gate(client.graph(), victim).on_bytes = [&](auto, std::uint64_t at, auto) {
            if (at >= 8 * mib && !std::exchange(is_killed, true))
              killer.spawn([&] { group.stop(victim); });
            return Errno::ok;
          };
          bytes = content(24 * mib);
          EXPECT_TRUE(write_stream(client, fd, bytes));
          killer.join();
          EXPECT_TRUE(is_killed);
          for (const std::size_t other : {(victim + 1) % 3, (victim + 2) % 3})
            EXPECT_TRUE(on_brick(group, other) == bytes);
          group.start(victim);
          const auto daemon = start_daemon(group);
          this_fiber::sleep_for(20s);
          daemon->stop();
          expect_everywhere(group, bytes);
        }));
}

}  // namespace
}  // namespace ashlar
