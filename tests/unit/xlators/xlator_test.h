#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/runtime/sim_lane.h"
#include "tests/unit/body_ref.h"

namespace ashlar {

/// Bottom of a graph under test: answers each fop as its script says, notes the names of the fops
/// that it saw, and fails those that have no script with `nosys`.
class FakeChild final : public Xlator {
 public:
  template <class F>
  using Script = std::function<Result<typename F::Reply>(Call&, F&)>;

  explicit FakeChild(Setup setup);
  ~FakeChild() override;

  template <class F>
  void on(Script<F> script);
#define ASHLAR_FAKE_FOP(F) Result<F::Reply> fop(Call& call, F& op) override;
  ASHLAR_EACH_FOP(ASHLAR_FAKE_FOP)
#undef ASHLAR_FAKE_FOP
  void catch_up() override {
    if (on_catch_up) on_catch_up();
  }
  /// The child has something to say.
  void say(const Event& event) { notify_parents(event); }

  std::vector<std::string> seen;
  std::function<void()> on_catch_up;

 private:
  template <class List>
  struct Scripts;

  template <class F>
  Result<typename F::Reply> answer(Call& call, F& op);

  std::unique_ptr<Scripts<AllFops>> scripts_;
};

/// Loads a module of the build tree, or aborts.
const XlatorModule& built_module(const std::string& type);

/// A graph of the xlator under test over one FakeChild, on a SimLane.
class XlatorTest : public testing::Test {
 public:
  /// Runs `body` on a fiber in a started graph whose top is `module`, and stops the graph after it.
  void with(const XlatorModule& module, const OptionMap& options, BodyRef<> body);
  template <class F>
  Result<typename F::Reply> send(Call& call, F op) {
    return graph->top().fop(call, op);
  }
  InodePtr inode(std::uint8_t number, std::uint32_t type = S_IFREG) {
    return graph->inodes().intern(Gfid::reserved(number), type);
  }

  SimLane lane{1};
  std::unique_ptr<Graph> graph;
  FakeChild* child = nullptr;
  std::function<void()> before_start;  ///< Scripts what the xlator asks for in init().
  std::vector<Event> events;
};

}  // namespace ashlar
