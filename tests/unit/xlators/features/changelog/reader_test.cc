// What a reader of the journal claims to know about a brick that does not answer.
#include "protocol/journal/reader.h"

#include <gtest/gtest.h>

#include <chrono>

#include "core/graph.h"
#include "core/runtime/sim_lane.h"

namespace ashlar::journal {
namespace {

/// It has no child, so every request fails.
class FailingBrick final : public Xlator {
 public:
  using Xlator::Xlator;
};

TEST(JournalReader, IsNotCompleteUpToATimeFromBeforeTheClocksWereSetBack) {
  static const XlatorModule module = {xlator_abi_hash(), "test/failing",
                                      &XlatorFactory<FailingBrick>::make,
                                      &XlatorFactory<FailingBrick>::options};
  XlatorLoader loader("");
  loader.add(module);
  SimLane lane(1);
  lane.spawn([&] {
    const auto graph = Graph::build({{"brick", module.type, {}, {}}}, loader, lane, 0, 16);
    ASSERT_TRUE(graph);
    const std::int64_t read_at_s = lane.wall_time().sec;
    Position position;
    position.bricks["brick"].cursor = {.time_s = read_at_s, .journal = 1, .segment = 1};
    Reader reader((*graph)->top(), position);
    EXPECT_TRUE(reader.read().at_end);
    EXPECT_EQ(reader.complete_until_s(), read_at_s);

    for (const int hours : {-1, 2}) {
      lane.shift_clock(std::chrono::hours(hours));
      EXPECT_TRUE(reader.read().at_end);
      EXPECT_EQ(reader.complete_until_s(), 0);
    }
  });
  lane.run();
}

}  // namespace
}  // namespace ashlar::journal
