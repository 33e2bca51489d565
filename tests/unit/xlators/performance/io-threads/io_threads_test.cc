#include "protocol/qos/pacer.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/performance/io-threads/fair_gate.h"

namespace ashlar {
namespace {

using std::chrono::seconds;

/// The xlator over a bottom whose type says whether it is storage.
class IoThreadsTest : public XlatorTest {
 public:
  void with_bottom(const char* bottom, const OptionMap& options, std::function<void()> body) {
    const XlatorModule fake = {xlator_abi_hash(), bottom, &XlatorFactory<FakeChild>::make,
                               &XlatorFactory<FakeChild>::options};
    XlatorLoader loader("");
    loader.add(fake);
    loader.add(built_module("performance/io-threads"));
    lane.spawn([&] {
      auto built = Graph::build(
          {{"child", bottom, {}, {}}, {"top", "performance/io-threads", options, {"child"}}},
          loader, lane, 0, 1024);
      ASSERT_TRUE(built) << describe(built.error());
      graph = std::move(*built);
      child = static_cast<FakeChild*>(graph->find("child"));
      ASSERT_TRUE(graph->start());
      body();
      graph->stop();
      graph.reset();
    });
    lane.run();
  }
  /// The child keeps each Stat and Write for a second and counts how many it has at once.
  void hold_a_second() {
    child->on<Stat>([this](Call& call, Stat&) -> Result<StatReply> {
      hold(call);
      return StatReply{};
    });
    child->on<Write>([this](Call& call, Write&) -> Result<Write::Reply> {
      hold(call);
      return Write::Reply{};
    });
  }
  void hold(Call& call) {
    order.push_back(call.id);
    most = std::max(most, ++inside);
    this_fiber::sleep_for(hold_time);
    --inside;
  }
  /// Sends `count` of them at once and waits for all.
  template <class F>
  void send_many(std::size_t count, std::int32_t pid = 1) {
    Nursery senders;
    for (std::size_t i = 0; i < count; ++i)
      senders.spawn([this, pid] {
        Call call{.pid = pid};
        EXPECT_TRUE(send(call, F{}));
      });
    senders.join();
  }
  template <class F>
  Priority priority(std::int32_t pid = 1) {
    Priority seen = Priority::least;
    child->on<F>([&](Call& call, F&) -> Result<typename F::Reply> {
      seen = call.priority;
      return fail(Errno::io);
    });
    Call call{.pid = pid};
    EXPECT_EQ(send(call, F{}).error(), Errno::io);
    return seen;
  }

  int inside = 0, most = 0;
  Nanos hold_time = std::chrono::milliseconds(10);
  std::vector<std::uint64_t> order;
};

TEST_F(IoThreadsTest, GivesEachClassOfFopsItsPriority) {
  with_bottom("storage/fake", {}, [&] {
    EXPECT_EQ(priority<Lookup>(), Priority::high);
    EXPECT_EQ(priority<Create>(), Priority::normal);
    EXPECT_EQ(priority<Inodelk>(), Priority::normal);
    EXPECT_EQ(priority<Write>(), Priority::low);
    EXPECT_EQ(priority<Lookup>(pids::self_heal), Priority::least);
    EXPECT_EQ(priority<Lookup>(pids::no_root_squash), Priority::high);
  });
}

TEST_F(IoThreadsTest, KeepsInternalClientsWithTheOthersWhenLeastPriorityIsOff) {
  with_bottom("storage/fake", {{"enable-least-priority", "off"}},
              [&] { EXPECT_EQ(priority<Lookup>(pids::self_heal), Priority::high); });
}

TEST_F(IoThreadsTest, LetsAFailedFopGoAndServesTheNext) {
  with_bottom("storage/fake", {{"thread-count", "1"}}, [&] {
    for (int i = 0; i < 5; ++i) priority<Stat>();
    EXPECT_LT(lane.now(), seconds(1)) << "a permit was not given back";
  });
}

TEST_F(IoThreadsTest, BoundsEachPriorityByItself) {
  with_bottom("storage/fake", {{"low-prio-threads", "3"}}, [&] {
    hold_a_second();
    send_many<Write>(20);
    EXPECT_EQ(most, 3);
    most = 0;
    send_many<Stat>(20);
    EXPECT_EQ(most, 16);
  });
}

TEST_F(IoThreadsTest, LetsBackgroundSyncsShareACommit) {
  with_bottom("storage/fake", {}, [&] {
    child->on<Fsync>([this](Call& call, Fsync&) -> Result<Fsync::Reply> {
      hold(call);
      return Fsync::Reply{};
    });
    hold_a_second();
    send_many<Write>(20, pids::self_heal);
    EXPECT_EQ(most, 1);
    send_many<Fsync>(20, pids::self_heal);
    EXPECT_EQ(most, 8);
  });
}

TEST_F(IoThreadsTest, BoundsAllPrioritiesTogether) {
  with_bottom("storage/fake", {{"thread-count", "4"}}, [&] {
    hold_a_second();
    Nursery both;
    both.spawn([&] { send_many<Write>(10); });
    both.spawn([&] { send_many<Stat>(10); });
    both.join();
    EXPECT_EQ(most, 4);
  });
}

TEST_F(IoThreadsTest, BoundsNothingWithoutStorageBelow) {
  with_bottom("protocol/fake", {{"thread-count", "1"}}, [&] {
    hold_a_second();
    send_many<Write>(20);
    EXPECT_EQ(most, 20);
  });
}

TEST_F(IoThreadsTest, FollowsReconfigure) {
  with_bottom("storage/fake", {{"low-prio-threads", "2"}}, [&] {
    hold_a_second();
    EXPECT_FALSE(graph->top().reconfigure({{"low-prio-threads", "0"}}));
    ASSERT_TRUE(graph->top().reconfigure({{"low-prio-threads", "5"}}));
    send_many<Write>(20);
    EXPECT_EQ(most, 5);
    ASSERT_TRUE(graph->top().reconfigure({{"pass-through", "on"}}));
    send_many<Write>(20);
    EXPECT_EQ(most, 20);
  });
}

TEST_F(IoThreadsTest, DoesNotCountFopsThatWaitForOthers) {
  with_bottom("storage/fake", {{"thread-count", "1"}}, [&] {
    bool unlocked = false;
    child->on<Inodelk>([&](Call&, Inodelk& op) -> Result<XdataReply> {
      if (op.flock.type == Flock::unlock) unlocked = true;
      while (!unlocked) this_fiber::sleep_for(std::chrono::milliseconds(1));
      return XdataReply{};
    });
    child->on<Stat>([](Call&, Stat&) -> Result<StatReply> { return StatReply{}; });
    Nursery waiters;
    for (int i = 0; i < 50; ++i)
      waiters.spawn([this] {
        Call call;
        EXPECT_TRUE(send(call, Inodelk{}));
      });
    this_fiber::yield();
    send_many<Stat>(3);
    Call call;
    EXPECT_TRUE(send(call, Inodelk{.flock = {.type = Flock::unlock}}));
    waiters.join();
    EXPECT_LT(lane.now(), seconds(1));
  });
}

TEST_F(IoThreadsTest, GoesInAnywayWhenThoseInsideNeverLeave) {
  with_bottom("storage/fake", {{"low-prio-threads", "1"}}, [&] {
    hold_a_second();
    hold_time = seconds(100);
    send_many<Write>(2);
    EXPECT_EQ(most, 2);
    EXPECT_LT(lane.now(), seconds(105));
  });
}

TEST_F(IoThreadsTest, TakesClientsInTurn) {
  with_bottom("storage/fake", {{"low-prio-threads", "1"}}, [&] {
    hold_a_second();
    const ClientPtr busy(new Client("busy")), other(new Client("other"));
    Nursery senders;
    auto sender = [&](ClientPtr client, std::uint64_t id) {
      senders.spawn([this, client, id] {
        Call call{.client = client, .id = id};
        EXPECT_TRUE(send(call, Write{}));
      });
      this_fiber::sleep_for(Nanos(1));  // so that they arrive in order
    };
    for (std::uint64_t i = 0; i < 6; ++i) sender(busy, i);
    for (std::uint64_t i = 10; i < 13; ++i) sender(other, i);
    senders.join();
    EXPECT_EQ(order, (std::vector<std::uint64_t>{0, 1, 10, 2, 11, 3, 12, 4, 5}));
  });
}

TEST_F(IoThreadsTest, SharesByWeightAndByCost) {
  with_bottom("storage/fake", {}, [&] {
    const auto served = [&](const FairGate::Claim& a, const FairGate::Claim& b) {
      FairGate gate(1);
      std::array<double, 2> counts{};
      const Nanos end = lane.now() + seconds(1);
      Nursery callers;
      for (std::size_t i = 0; i < 16; ++i)
        callers.spawn([&, i] {
          while (lane.now() < end && gate.enter(i % 2 == 0 ? a : b, never) == Wake::signaled) {
            ++counts[i % 2];
            this_fiber::sleep_for(std::chrono::milliseconds(1));
            gate.leave();
          }
        });
      callers.join();
      return counts[0] / counts[1];
    };
    EXPECT_NEAR(served({.host = "a", .host_weight = 4}, {.host = "b"}), 4, 0.3);
    EXPECT_NEAR(served({.uid = 1, .user_weight = 4}, {.uid = 2}), 4, 0.3);
    EXPECT_NEAR(served({.host = "a"}, {.host = "b", .cost = 3}), 3, 0.3);
    EXPECT_NEAR(served({.host = "a", .user_weight = 4}, {.host = "b"}), 1, 0.1);
  });
}

TEST_F(IoThreadsTest, GrantsBackgroundWorkLessTimeWhileClientsAreActive) {
  with_bottom("storage/fake", {}, [&] {
    hold_a_second();
    qos::Pacer pacer = qos::Pacer::above(*child);
    const auto work_for_ten_seconds = [&] {
      int steps = 0;
      for (const Nanos end = lane.now() + seconds(10); lane.now() < end; ++steps) {
        pacer.pause();
        this_fiber::sleep_for(std::chrono::milliseconds(10));
      }
      return steps;
    };
    EXPECT_EQ(work_for_ten_seconds(), 1000);
    Nursery clients;
    clients.spawn([&] {
      Call call{.pid = 1, .client = ClientPtr(new Client("busy"))};
      while (!this_fiber::stopping()) EXPECT_TRUE(send(call, Write{}));
    });
    this_fiber::sleep_for(seconds(2));
    EXPECT_NEAR(work_for_ten_seconds(), 250, 30);
    clients.close();
  });
}

TEST_F(IoThreadsTest, FailsWhatWaitsForAClientThatIsGoneIfAsked) {
  with_bottom("storage/fake", {{"low-prio-threads", "1"}, {"cleanup-disconnected-reqs", "on"}},
              [&] {
                hold_a_second();
                const ClientPtr gone(new Client("gone"));
                int failed = 0;
                Nursery senders;
                for (int i = 0; i < 3; ++i)
                  senders.spawn([&] {
                    Call call{.client = gone};
                    auto reply = send(call, Write{});
                    if (!reply && reply.error() == Errno::notconn) ++failed;
                  });
                this_fiber::sleep_for(Nanos(1));
                graph->client_gone(*gone);
                senders.join();
                EXPECT_EQ(failed, 2);
                send_many<Write>(2);
              });
}

TEST_F(IoThreadsTest, TellsHowManyWait) {
  with_bottom("storage/fake", {{"low-prio-threads", "1"}}, [&] {
    hold_a_second();
    Nursery senders;
    for (int i = 0; i < 4; ++i) senders.spawn([this] { send_many<Write>(1); });
    this_fiber::sleep_for(Nanos(1));
    Call call;
    auto sizes = send(call, Getxattr{.name_ = "io-thread-queue-size"});
    ASSERT_TRUE(sizes);
    EXPECT_EQ(sizes->dict.get_int("low"), 3);
    EXPECT_EQ(sizes->dict.get_int("high"), 0);
    StateDump dump;
    graph->dump(dump);
    EXPECT_NE(dump.text().find("queue_size[low]=3"), std::string::npos) << dump.text();
    senders.join();
  });
}

TEST_F(IoThreadsTest, GateTakesPermitsAwayAsTheyComeBack) {
  with_bottom("storage/fake", {}, [&] {
    FairGate gate(2);
    EXPECT_EQ(gate.enter({}, never), Wake::signaled);
    EXPECT_EQ(gate.enter({}, never), Wake::signaled);
    gate.resize(-1);
    gate.leave();
    EXPECT_EQ(gate.enter({}, lane.now() + seconds(1)), Wake::timed_out);
    gate.leave();
    EXPECT_EQ(gate.enter({}, never), Wake::signaled);
    EXPECT_EQ(gate.waiting(), 0u);
  });
}

}  // namespace
}  // namespace ashlar
