// The end of a graph's life.
#include "core/graph.h"

#include <gtest/gtest.h>

#include "core/sim_lane.h"

namespace ashlar {
namespace {

/// Reports that it is down when it stops, and starts a fiber for each event of its child.
class EventDriven final : public Xlator {
 public:
  using Xlator::Xlator;

  void fini() override { notify_parents(ChildDown{}); }
  void notify(Xlator&, const Event&) override {
    nursery_.spawn([this] { has_worked = true; });
  }

  bool has_worked = false;
};

TEST(Graph, StopAwaitsTheWorkThatTheLastEventOfAChildHasStarted) {
  static const XlatorModule module = {xlator_abi_hash(), "test/event-driven",
                                      &XlatorFactory<EventDriven>::make,
                                      &XlatorFactory<EventDriven>::options};
  XlatorLoader loader("");
  loader.add(module);
  SimLane lane(1);
  lane.spawn([&] {
    const GraphSpec spec = {{"child", module.type, {}, {}}, {"parent", module.type, {}, {"child"}}};
    const auto graph = Graph::build(spec, loader, lane, 0, 16);
    ASSERT_TRUE(graph && (*graph)->start());
    (*graph)->stop();
    EXPECT_TRUE(static_cast<EventDriven&>((*graph)->top()).has_worked);
  });
  lane.run();
}

}  // namespace
}  // namespace ashlar
