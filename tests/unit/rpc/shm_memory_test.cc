#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "core/runtime/io_slabs.h"
#include "rpc/shm/memory.h"
#include "tests/unit/rpc/local_server.h"

namespace ashlar {
namespace {

constexpr msg::ProgramId store_id{78, 1};
constexpr std::size_t size = 100'000;

/// Keeps the payloads of calls, and answers with their sizes.
class Store final : public Program {
 public:
  Store() : Program(store_id, "store") {}
  Split split(std::uint32_t /*procedure*/, std::span<const std::byte> /*head*/) const override {
    return Split::at(0);
  }
  void serve(IncomingCall& call) override {
    kept.push_back(std::move(call.payload()));
    XdrWriter out = call.begin_reply();
    out.u64(kept.back().size());
    call.reply(std::move(out));
  }
  std::vector<Payload> kept;
};

std::size_t store(Connection& connection, Payload payload) {
  const auto reply =
      connection.call(connection.begin_call(store_id, 1, Call{}), std::move(payload), {});
  return reply ? XdrReader(reply->results).u64() : 0;
}

Payload letters(char letter) {
  IoBuf buffer = IoBuf::allocate(size);
  std::ranges::fill(buffer.bytes(), std::byte(letter));
  return Payload(std::move(buffer));
}

void with_sharing_server(const std::function<void(Connection&, RpcServer&, Store&)>& body) {
  io_slabs::share();
  Store store;
  with_local_server(
      store, [&](Connection& connection, RpcServer& server) { body(connection, server, store); });
}

/// But for 32 MiB of each size.
TEST(ShmMemory, ManyBuffersAreGivenBackToTheSystem) {
  io_slabs::share();
  const auto held = [] {
    struct stat found{};
    EXPECT_EQ(::fstat(io_slabs::shared()->descriptor, &found), 0);
    return static_cast<std::size_t>(found.st_blocks) * 512;
  };
  constexpr std::size_t one = 2 << 20;
  const std::size_t before = held();
  for (int round = 0; round < 2; ++round) {
    std::vector<IoBuf> buffers;
    for (int i = 0; i < 30; ++i) {
      buffers.push_back(IoBuf::allocate(one));
      std::ranges::fill(buffers.back().bytes(), std::byte(i));
    }
    EXPECT_GE(held(), before + 30 * one);
    EXPECT_EQ(buffers.back().data()[one - 1], std::byte{29});
    buffers.clear();
    EXPECT_LE(held(), before + (32 << 20));
  }
}

TEST(ShmMemory, PayloadsAreReadWhereTheyLie) {
  with_sharing_server([](Connection& connection, RpcServer&, Store& server) {
    ASSERT_TRUE(switch_to_local_link(connection, never));
    const Result<Void> lent = lend_memory(connection, never);
    ASSERT_TRUE(lent) << describe(lent.error());
    const std::uint64_t before = connection.outgoing().bytes_sent();
    Payload payload = letters('a');
    payload.append(IoBuf::copy_of("and more"));
    EXPECT_EQ(store(connection, payload), size + 8);
    EXPECT_LT(connection.outgoing().bytes_sent() - before, 1000u);
    EXPECT_EQ(server.kept[0].to_string(), std::string(size, 'a') + "and more");
    EXPECT_EQ(store(connection, Payload(IoBuf::copy_of("short"))), 5u);
    EXPECT_EQ(server.kept[1].to_string(), "short");
  });
}

TEST(ShmMemory, BuffersAreUsedAgainWhenTheyWereRead) {
  with_sharing_server([](Connection& connection, RpcServer&, Store& server) {
    ASSERT_TRUE(switch_to_local_link(connection, never));
    ASSERT_TRUE(lend_memory(connection, never));
    const std::byte* first = nullptr;
    for (const char letter : {'a', 'b', 'c'}) {
      Payload payload = letters(letter);
      if (!first) first = payload.buffers()[0].data();
      EXPECT_EQ(store(connection, std::move(payload)), size);
    }
    EXPECT_EQ(server.kept[0].to_string(), std::string(size, 'a'));
    server.kept.clear();
    connection.transport().lender()->reclaim();
    std::vector<IoBuf> buffers;
    for (int i = 0; i < 3; ++i) buffers.push_back(IoBuf::allocate(size));
    EXPECT_TRUE(std::ranges::any_of(buffers, [&](const IoBuf& b) { return b.data() == first; }));
  });
}

/// A brick may write to its disk for long, when nobody waits for it any more.
TEST(ShmMemory, StaysAfterTheConnectionWhileItIsRead) {
  Payload read_late;
  with_sharing_server([&](Connection& connection, RpcServer&, Store& server) {
    ASSERT_TRUE(switch_to_local_link(connection, never));
    ASSERT_TRUE(lend_memory(connection, never));
    EXPECT_EQ(store(connection, letters('a')), size);
    read_late = std::move(server.kept[0]);
  });
  std::vector<Payload> others;
  for (int i = 0; i < 40; ++i) others.push_back(letters('b'));
  EXPECT_EQ(read_late.to_string(), std::string(size, 'a'));
  read_late = Payload();
}

TEST(ShmMemory, NamesOfOtherPlacesEndTheConnection) {
  with_sharing_server([](Connection& connection, RpcServer&, Store& server) {
    ASSERT_TRUE(switch_to_local_link(connection, never));
    ASSERT_TRUE(lend_memory(connection, never));
    XdrWriter out = connection.begin_call(store_id, 1, Call{});
    onc::finish(out, 0);
    IoBuf head = out.take();
    XdrWriter places;
    places.u64(std::uint64_t{1} << 40);
    places.u32(4096);
    places.u32(0);
    IoBuf names = places.take();
    onc::mark_lent(head, names.size());
    const iovec pieces[] = {{head.data(), head.size()}, {names.data(), names.size()}};
    ASSERT_TRUE(connection.transport().try_send(pieces));
    connection.wait_lost();
    EXPECT_TRUE(server.kept.empty());
  });
}

TEST(ShmMemory, IsNotForConnectionsOverTcp) {
  with_sharing_server([](Connection& connection, RpcServer&, Store&) {
    EXPECT_FALSE(lend_memory(connection, never));
    EXPECT_EQ(store(connection, letters('a')), size);
    const msg::ShmMemory offer{.pid = ::getpid(), .memory = 0, .ledger = 0, .token = {}};
    EXPECT_FALSE(connection.ask<msg::Empty>(msg::programs::local, msg::local_memory, offer, never));
    EXPECT_EQ(store(connection, letters('a')), size);
  });
}

/// Fetching is up to who has the right; what is found there must be what was meant.
TEST(ShmMemory, LeavesOtherFilesAlone) {
  io_slabs::share();
  const auto lender = ShmLender::make(Gfid::root(), ::getpid());
  ASSERT_TRUE(lender) << describe(lender.error());
  msg::ShmMemory offer = (*lender)->offer();
  EXPECT_TRUE(ShmBorrower::fetch(offer));
  offer.token = {};
  EXPECT_EQ(ShmBorrower::fetch(offer).error(), Errno::badf) << "another ledger";
  offer = (*lender)->offer();
  const Descriptor unsealed(::memfd_create("unsealed", 0));
  ASSERT_EQ(::ftruncate(unsealed.get(), 4096), 0);
  offer.memory = unsealed.get();
  EXPECT_EQ(ShmBorrower::fetch(offer).error(), Errno::badf) << "it could become shorter";
}

}  // namespace
}  // namespace ashlar
