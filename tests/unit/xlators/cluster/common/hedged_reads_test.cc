// Hedged reads on replica 3 and on 4+2, in virtual time.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <numeric>
#include <string>
#include <string_view>
#include <vector>

#include "core/reports/report.h"
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A client with an open file, whose reads are counted and can be delayed for each brick.
struct HedgingReader {
  explicit HedgingReader(SimGroup& group)
      : graph(group.start_client()), client(*graph, 1), reads(group.size()), delays(group.size()) {
    this_fiber::sleep_for(1s);
    make_file(client, "f", content);
    fd = open_file(client, "f");
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*graph, brick).before = [this, brick](std::string_view fop) {
        if (fop != Read::name) return Errno::ok;
        ++reads[brick];
        if (delays[brick] > 0s) this_fiber::sleep_for(delays[brick]);
        return Errno::ok;
      };
  }
  /// Returns the latencies in ascending order.
  std::vector<Nanos> read(int count, Nanos pause = 1ms) {
    std::ranges::fill(reads, 0);
    std::vector<Nanos> latencies;
    for (int i = 0; i < count; ++i) {
      const Nanos began = graph->lane().now();
      EXPECT_EQ(client.read(fd).value_or("failed"), content);
      latencies.push_back(graph->lane().now() - began);
      this_fiber::sleep_for(pause);
    }
    std::ranges::sort(latencies);
    return latencies;
  }
  int total_reads() const { return std::accumulate(reads.begin(), reads.end(), 0); }
  std::size_t favourite() {
    read(1);
    return static_cast<std::size_t>(std::ranges::max_element(reads) - reads.begin());
  }
  void stop() {
    fd = FdPtr();
    graph->stop();
  }

  std::unique_ptr<Graph> graph;
  GroupClient client;
  std::string content = std::string(4096, 'a');
  FdPtr fd;
  std::vector<int> reads;
  std::vector<Nanos> delays;
};

class HedgedReadsTest : public GroupTest {
 public:
  void on_both_types(const std::function<void(SimGroup&, HedgingReader&)>& body,
                     const OptionMap& options = {}) {
    for (const SimGroup::Plan& plan :
         {SimGroup::Plan{.options = options},
          SimGroup::Plan{.bricks = 6, .redundancy = 2, .options = options}})
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        HedgingReader reader(group);
        body(group, reader);
        reader.stop();
      }));
  }
};

TEST_F(HedgedReadsTest, AvoidsASlowBrickUntilItRecovers) {
  on_both_types([](SimGroup&, HedgingReader& reader) {
    const std::size_t slow = reader.favourite();
    reader.delays[slow] = 300ms;
    EXPECT_LT(reader.read(200).back(), 30ms);
    EXPECT_LT(reader.reads[slow], 10);
    reader.delays[slow] = 0s;
    reader.read(100, 100ms);
    reader.read(10);
    EXPECT_EQ(reader.reads[slow], 10);
  });
}

TEST_F(HedgedReadsTest, SendsNothingExtraWhileAllBricksAreEquallyFast) {
  on_both_types([](SimGroup& group, HedgingReader& reader) {
    for (const Nanos delay : {Nanos(0), Nanos(25ms)}) {
      std::ranges::fill(reader.delays, delay);
      reader.read(30);
      reader.read(100);
      EXPECT_EQ(reader.total_reads(), group.is_dispersed() ? 400 : 100);
    }
  });
}

TEST_F(HedgedReadsTest, NeverAsksABrickThatHasMissedAWrite) {
  on_both_types(
      [](SimGroup& group, HedgingReader& reader) {
        const std::size_t slow = reader.favourite(), stale = (slow + 1) % group.size();
        SimGroup::gate(*reader.graph, stale).on_bytes = [](std::string_view fop, auto, auto) {
          return fop == Write::name ? Errno::notconn : Errno::ok;
        };
        reader.content.assign(4096, 'b');
        ASSERT_TRUE(reader.client.write(reader.fd, 0, reader.content));
        reader.delays[slow] = 300ms;
        reader.read(20);
        EXPECT_EQ(reader.reads[stale], 0);
      },
      {{"background-heals", "0"}});
}

TEST_F(HedgedReadsTest, DropsLateAnswersAndEndsThemWithTheGraph) {
  on_both_types([](SimGroup&, HedgingReader& reader) {
    reader.delays[reader.favourite()] = 1h;
    for (const char letter : {'b', 'c', 'd', 'e'}) {
      reader.content.assign(4096, letter);
      ASSERT_TRUE(reader.client.write(reader.fd, 0, reader.content));
      EXPECT_LT(reader.read(1).back(), 30ms);
    }
  });
}

TEST_F(HedgedReadsTest, ReportsASlowBrickOnceAndAShortStallNever) {
  on_both_types([](SimGroup&, HedgingReader& reader) {
    std::vector<std::string> events;
    const ReportSink sink(reader.graph->lane(),
                          [&](const Report& one) { events.push_back(one.name); });
    const std::size_t slow = reader.favourite();
    reader.delays[slow] = 50ms;
    reader.read(4);
    reader.delays[slow] = 0s;
    reader.read(40, 250ms);
    EXPECT_TRUE(events.empty());
    reader.delays[slow] = 300ms;
    reader.read(80, 250ms);
    EXPECT_EQ(events, std::vector<std::string>{"BRICK_SLOW"});
  });
}

TEST_F(HedgedReadsTest, DoesNotEvadeALimit) {
  on_both_types([](SimGroup& group, HedgingReader& reader) {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*reader.graph, brick).on_read = [](const Read&, Read::Reply& reply) {
        reply.xdata.set_int(qos::limited, 1);
      };
    reader.delays[reader.favourite()] = 300ms;
    reader.read(50);
    EXPECT_EQ(reader.total_reads(), group.is_dispersed() ? 200 : 50);
  });
}

TEST_F(HedgedReadsTest, MarksAFileForHealAfterALateError) {
  on_both_types(
      [](SimGroup& group, HedgingReader& reader) {
        const std::size_t bad = reader.favourite();
        settle();
        ASSERT_TRUE(index_of(group.path(bad)).empty());
        reader.delays[bad] = 3s;
        SimGroup::gate(*reader.graph, bad).on_bytes = [](std::string_view fop, auto, auto) {
          return fop == Read::name ? Errno::io : Errno::ok;
        };
        EXPECT_LT(reader.read(1).back(), 1s);
        settle();
        EXPECT_FALSE(index_of(group.path(bad)).empty());
      },
      {{"background-heals", "0"}});
}

TEST_F(HedgedReadsTest, WaitsWhenSwitchedOff) {
  on_both_types(
      [](SimGroup&, HedgingReader& reader) {
        reader.delays[reader.favourite()] = 300ms;
        EXPECT_GE(reader.read(5).front(), 300ms);
      },
      {{"ashlar.hedged-reads", "off"}});
}

TEST_F(HedgedReadsTest, ReadAheadThatQueuesOnADiskIsNotLate) {
  on_both_types([](SimGroup& group, HedgingReader& reader) {
    constexpr std::uint32_t block_bytes = 2048;  // a stripe
    constexpr int blocks = 12;
    ASSERT_TRUE(reader.client.write(reader.fd, 0, std::string(blocks * block_bytes, 'a')));
    reader.read(1);
    std::ranges::fill(reader.reads, 0);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*reader.graph, brick).on_bytes = [](auto, std::uint64_t offset, auto size) {
        this_fiber::sleep_for(5ms * static_cast<int>(offset / size + 1));
        return Errno::ok;
      };
    std::vector<std::uint32_t> numbers(blocks);
    std::iota(numbers.begin(), numbers.end(), 0);
    for (const auto& block : parallel(numbers, [&](std::uint32_t number) {
           return reader.client.read(reader.fd, number * block_bytes, block_bytes);
         }))
      EXPECT_EQ(block.value_or(""), std::string(block_bytes, 'a'));
    EXPECT_EQ(reader.total_reads(), group.is_dispersed() ? 4 * blocks : blocks);
  });
}

}  // namespace
}  // namespace ashlar
