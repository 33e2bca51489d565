// Large payloads, which are sent and received in the thread pool.
#include "core/runtime/transfer.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <latch>

#include "core/runtime/real_lane.h"
#include "core/runtime/real_lane_threads.h"
#include "core/runtime/sim_lane.h"
#include "rpc/codec/payload_checksum.h"
#include "rpc/codec/record_checksum.h"
#include "rpc/connection.h"
#include "rpc/tls/tls.h"
#include "rpc/transport/sim.h"

namespace ashlar {
namespace {

constexpr msg::ProgramId mirror_id{80, 1};

/// Returns the payload of each call. Calls and replies have one word before it.
class Mirror final : public Program {
 public:
  Mirror() : Program(mirror_id, "mirror") {}
  void serve(IncomingCall& call) override {
    order.push_back(XdrReader(call.arguments()).u32());
    XdrWriter out = call.begin_reply();
    out.u32(0);
    call.reply(std::move(out), std::move(call.payload()));
  }
  Split split(std::uint32_t, std::span<const std::byte>) const override { return Split::at(4); }
  bool is_ordered() const override { return true; }

  std::vector<std::uint32_t> order;
};

Payload numbered_payload(std::size_t size, std::size_t number) {
  std::string text(size, ' ');
  for (std::size_t i = 0; i < size; i += 61) text[i] = static_cast<char>(i / 61 + number);
  Payload payload(IoBuf::copy_of(std::string_view(text).substr(0, size / 3)));
  payload.append(IoBuf::copy_of(std::string_view(text).substr(size / 3)));
  return payload;
}

/// errors  those of the call. A wrong reply fails the test.
Result<Void> reflect(Connection& connection, std::size_t size, std::uint32_t number) {
  XdrWriter out = connection.begin_call(mirror_id, 1, Call{});
  out.u32(number);
  const auto split = [](std::span<const std::byte>) { return Split::at(4); };
  TRY(const Connection::Reply reply,
      connection.call(std::move(out), numbered_payload(size, number), {.split = split}));
  EXPECT_TRUE(reply.payload.to_string() == numbered_payload(size, number).to_string()) << number;
  return Void{};
}

/// Makes small and large calls at the same time. Returns the number that succeeded.
std::uint32_t reflect_many(Connection& connection, std::uint32_t calls) {
  constexpr std::size_t sizes[] = {1 << 20, 10, transfer_bytes_min, 300'001, 0, 5'000'000, 65'535};
  std::uint32_t next = 0, answered = 0;
  Nursery callers;
  for (std::uint32_t i = 0; i < calls; ++i) {
    callers.spawn([&] {
      const std::uint32_t number = next++;
      const Result<Void> done = reflect(connection, sizes[number % std::size(sizes)], number);
      EXPECT_TRUE(done || done.error() == Errno::notconn) << describe(done.error());
      answered += done.has_value();
    });
  }
  callers.join();
  return answered;
}

enum class Protection { none, checksums, tls };

class Transfers : public testing::TestWithParam<Protection> {
 protected:
  using Body = std::function<void(Connection& client, Connection& server)>;

  /// Runs `body` with both ends of a connection, and destroys them as soon as they have ended.
  void connected(Lane& lane, const Endpoint& where, const Body& body) {
    const auto listener = listen_transport(lane, where, {});
    ASSERT_TRUE(listener);
    const auto ends = parallel(std::array{true, false}, [&](bool is_client) {
      auto transport =
          is_client ? connect_transport(lane, (*listener)->endpoint(), {}) : (*listener)->accept();
      std::array<Program*, 1> programs{&mirror_};
      return std::make_unique<Connection>(lane, protect(std::move(transport).value(), is_client),
                                          programs, ConnectionOptions{}, "test");
    });
    Nursery running;
    for (const auto& end : ends) {
      end->trust();
      if (GetParam() == Protection::checksums) end->start_checksums();
      running.spawn([&end] { end->run(); });
    }
    body(*ends[0], *ends[1]);
    ends[0]->close(Error(Errno::notconn));
    running.join();
  }
  void over_tcp(const Body& body) {
    RealLane lane;
    lane.spawn([&] {
      connected(lane, Endpoint::tcp("127.0.0.1", 0), body);
      lane.stop();
    });
    lane.run();
  }

  Mirror mirror_;

 private:
  static std::unique_ptr<Transport> protect(std::unique_ptr<Transport> below, bool is_client) {
    if (GetParam() != Protection::tls) return below;
    static const std::shared_ptr<const TlsContext> context = [] {
      std::string directory = std::filesystem::temp_directory_path() / "transfer-XXXXXX";
      EXPECT_NE(::mkdtemp(directory.data()), nullptr);
      const TlsIdentity identity = make_tls_identity("test").value();
      std::ofstream(directory + "/pem") << identity.certificate;
      std::ofstream(directory + "/key") << identity.key;
      auto loaded =
          TlsContext::load({.certificate = directory + "/pem", .key = directory + "/key"});
      std::filesystem::remove_all(directory);
      return loaded.value();
    }();
    const auto side = is_client ? TlsTransport::Side::client : TlsTransport::Side::server;
    return TlsTransport::start(side, std::move(below), context).value();
  }
};

INSTANTIATE_TEST_SUITE_P(All, Transfers,
                         testing::Values(Protection::none, Protection::checksums, Protection::tls));

TEST_P(Transfers, KeepTheOrderAndTheContentOfMessages) {
  over_tcp([&](Connection& client, Connection&) {
    EXPECT_EQ(reflect_many(client, 21), 21u);
    EXPECT_TRUE(std::ranges::is_sorted(mirror_.order));
    EXPECT_GT(LaneThread::cpu_times().pool, Nanos(0));
  });
}

TEST_P(Transfers, OnlyLargeMessagesWaitForAnotherThread) {
  over_tcp([&](Connection& client, Connection&) {
    for (const std::size_t size : {transfer_bytes_min / 2, transfer_bytes_min}) {
      const std::uint64_t before = client.outgoing().bytes_sent();
      Nursery caller;
      caller.spawn([&] { EXPECT_TRUE(reflect(client, size, 0)); });
      this_fiber::yield();
      EXPECT_EQ(client.outgoing().bytes_sent() > before, size < transfer_bytes_min);
      caller.join();
    }
  });
}

TEST_P(Transfers, EndWhenEitherSideCloses) {
  for (std::size_t round = 0; round < 8; ++round) {
    mirror_.order.clear();
    over_tcp([&](Connection& client, Connection& server) {
      Nursery closer;
      closer.spawn([&] {
        while (mirror_.order.size() < round / 2) this_fiber::yield();
        (round % 2 == 0 ? client : server).close(Error(Errno::notconn));
      });
      EXPECT_LT(reflect_many(client, 14), 14u);
      closer.join();
    });
  }
}

TEST_P(Transfers, ContinueWhileAllThreadsWaitForADisk) {
  over_tcp([&](Connection& client, Connection&) {
    std::latch disk(1);
    Nursery requests;
    for (std::size_t i = 0; i < RealLane::threads_max + 4; ++i)
      requests.spawn([&] { offload([&] { disk.wait(); }, Priority::high); });
    this_fiber::yield();
    EXPECT_EQ(reflect_many(client, 4), 4u);
    disk.count_down();
    requests.join();
  });
}

TEST_P(Transfers, SurviveTheFaultsOfASimulatedNetwork) {
  std::uint32_t answered = 0;
  const auto history = [&](std::uint64_t seed) {
    SimLane lane(seed);
    SimNetwork network(lane);
    network.faults.splits = true;
    lane.spawn([&] {
      connected(lane, Endpoint::sim("here"), [&](Connection& client, Connection&) {
        network.faults.cut_one_in = seed % 2 == 0 ? 0 : 20;
        const std::uint32_t count = reflect_many(client, 5);
        EXPECT_TRUE(count == 5 || seed % 2 != 0) << seed;
        answered += count;
      });
    });
    lane.run();
    return lane.trace_hash();
  };
  for (std::uint64_t seed = 1; seed <= 10; ++seed) history(seed);
  EXPECT_LT(answered, 50u) << "some connections break";
  // The length of a TLS signature varies.
  if (GetParam() != Protection::tls) {
    EXPECT_EQ(history(3), history(3));
  }
}

using CheckedTransfers = Transfers;
INSTANTIATE_TEST_SUITE_P(All, CheckedTransfers, testing::Values(Protection::checksums));

TEST_P(CheckedTransfers, ADamagedPayloadIsNotServed) {
  for (const std::size_t at : {0u, 200'000u, 299'999u}) {
    over_tcp([&](Connection& client, Connection&) {
      const Payload payload(IoBuf::copy_of(std::string(300'000, 'x')));
      // The record will use this checksum, which is computed before the damage.
      const auto checksum = PayloadChecksum::of(payload);
      checksum->add_to(IoBuf::copy_of(std::string(12, 'x')));
      payload.buffers().front().data()[at] = std::byte{'y'};
      XdrWriter out = client.begin_call(mirror_id, 1, Call{});
      out.u32(0);
      EXPECT_FALSE(client.call(std::move(out), payload, {}));
      EXPECT_TRUE(mirror_.order.empty());
    });
  }
}

TEST(PayloadChecksum, EqualsThatOfTheWholeRecord) {
  const IoBuf head = IoBuf::copy_of(std::string_view("\x80\x01\x02\x03 and a header"));
  for (const std::size_t size : {1u, 4096u, 65'537u, 3'000'000u}) {
    const Payload payload = numbered_payload(size, 1);
    const IoBuf combined = record_checksum::add_to(head, {});
    PayloadChecksum::of(payload)->add_to(combined);
    EXPECT_EQ(combined.text(), record_checksum::add_to(head, payload).text()) << size;
  }
}

TEST(PayloadChecksum, IsSharedOnlyByRecordsWithTheSameBuffers) {
  const Payload payload = numbered_payload(1000, 1);
  const auto first = PayloadChecksum::of(payload);
  EXPECT_NE(PayloadChecksum::of(payload.slice(0, 999)), first);
  EXPECT_NE(PayloadChecksum::of(numbered_payload(1000, 1)), first);
  EXPECT_EQ(PayloadChecksum::of(payload.slice(0, 1000)), first);
}

}  // namespace
}  // namespace ashlar
