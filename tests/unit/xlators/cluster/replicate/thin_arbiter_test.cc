// A replica set with a thin arbiter continues when a brick fails in the middle of a request.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string_view>

#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {
namespace {

using ThinArbiterTest = GroupTest;

/// The request fails before the client learns that the connection has broken.
void lock_while_brick_fails(SimGroup& group, std::size_t failing) {
  const auto graph = group.start_client();
  GroupClient holder(*graph, 1);
  GroupClient rival(*graph, 2);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(holder, "f", "text");
  const Lk lock{
      .fd = open_file(holder, "f"), .cmd = LockCmd::setlk, .flock = {.type = Flock::write}};
  this_fiber::sleep_for(std::chrono::seconds(3));
  SimGroup::gate(*graph, failing).before = [](std::string_view fop) {
    return fop == Lk::name ? Errno::notconn : Errno::ok;
  };
  const auto granted = holder.send(lock);
  EXPECT_TRUE(granted) << describe(granted.error());
  const auto refused = rival.send(lock);
  EXPECT_TRUE(!refused && refused.error() == Errno::again);
  graph->stop();
}

TEST_F(ThinArbiterTest, ALockIsGrantedIfABrickFailsDuringTheRequest) {
  for (const std::size_t failing : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true},
                            [&](SimGroup& group) { lock_while_brick_fails(group, failing); }));
}

}  // namespace
}  // namespace ashlar
