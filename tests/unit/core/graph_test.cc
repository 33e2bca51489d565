// The end of a graph's life, and the callbacks that must not suspend.
#include "core/graph.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "core/runtime/sim_lane.h"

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

class Suspending final : public Xlator {
 public:
  using Xlator::notify_parents;
  using Xlator::Xlator;

  void notify(Xlator&, const Event&) override { this_fiber::yield(); }
  void client_gone(Client&) override { this_fiber::yield(); }
  void dump(StateDump&) const override { this_fiber::yield(); }
  Result<Void> reconfigure(const OptionMap&) override {
    this_fiber::yield();
    return Void{};
  }
};

[[noreturn]] void call_and_exit(std::string_view callback, bool is_strict) {
  ::unsetenv("ASHLAR_STRICT_INVARIANTS");
  if (is_strict) ::setenv("ASHLAR_STRICT_INVARIANTS", "1", 1);
  static const XlatorModule module = {xlator_abi_hash(), "test/suspending",
                                      &XlatorFactory<Suspending>::make,
                                      &XlatorFactory<Suspending>::options};
  XlatorLoader loader("");
  loader.add(module);
  SimLane lane(1);
  bool has_returned = false;
  lane.spawn([&] {
    GraphSpec spec = {{"child", module.type, {}, {}}, {"parent", module.type, {}, {"child"}}};
    const auto graph = Graph::build(spec, loader, lane, 0, 16).value();
    spec[0].options["key"] = "value";
    StateDump out;
    const ClientPtr client(new Client("client"));
    if (callback == "notify")
      static_cast<Suspending*>(graph->find("child"))->notify_parents(ChildUp{});
    if (callback == "client_gone") graph->client_gone(*client);
    if (callback == "dump") graph->dump(out);
    has_returned = callback != "reconfigure" || graph->reconfigure(spec).value_or(false);
  });
  lane.run();
  std::_Exit(has_returned ? 0 : 1);
}

TEST(GraphDeathTest, ACallbackThatSuspendsAbortsOnlyInTests) {
  for (const char* callback : {"notify", "client_gone", "dump", "reconfigure"}) {
    EXPECT_DEATH(call_and_exit(callback, true), "NoSuspend") << callback;
    EXPECT_EXIT(call_and_exit(callback, false), ::testing::ExitedWithCode(0), "NoSuspend")
        << callback;
  }
}

}  // namespace
}  // namespace ashlar
