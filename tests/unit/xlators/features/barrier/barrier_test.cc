#include <fcntl.h>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using std::chrono::seconds;

class BarrierTest : public XlatorTest {
 public:
  void with_barrier(const char* value, std::function<void()> body) {
    before_start = [this] {
      child->on<Unlink>([](Call&, Unlink&) { return Unlink::Reply{}; });
      child->on<Write>([](Call&, Write&) { return Write::Reply{}; });
      child->on<Fsync>([](Call&, Fsync&) { return Fsync::Reply{}; });
    };
    with(built_module("features/barrier"), {{"barrier", value}, {"barrier-timeout", "30"}},
         std::move(body));
  }
  /// Seconds until the answer comes, when the barrier is switched off after `off_after`.
  template <class F>
  double wait_s(F op, seconds off_after) {
    const Nanos began = lane.now();
    Nanos answered = began;
    Nursery both;
    both.spawn([&] {
      Call call{.pid = 100};
      EXPECT_TRUE(send(call, std::move(op)));
      answered = lane.now();
    });
    both.spawn([&] {
      this_fiber::sleep_for(off_after);
      EXPECT_TRUE(graph->top().reconfigure({{"barrier", "off"}, {"barrier-timeout", "30"}}));
    });
    both.join();
    return std::chrono::duration<double>(answered - began).count();
  }
  FdPtr file(std::int32_t flags) { return FdPtr(new Fd(inode(9), flags)); }
};

TEST_F(BarrierTest, HoldsTheAnswerButNotTheChange) {
  with_barrier("on", [&] {
    EXPECT_NEAR(wait_s(Unlink{}, seconds(5)), 5, 0.5);
    EXPECT_EQ(child->seen, std::vector<std::string>{"unlink"});
  });
}

TEST_F(BarrierTest, AnswersAtOnceWhileItIsOff) {
  with_barrier("off", [&] { EXPECT_LT(wait_s(Unlink{}, seconds(5)), 1); });
}

TEST_F(BarrierTest, HoldsWritesOnlyIfTheyPromiseToLast) {
  with_barrier("on", [&] { EXPECT_LT(wait_s(Write{.fd = file(O_RDWR)}, seconds(5)), 1); });
  with_barrier(
      "on", [&] { EXPECT_NEAR(wait_s(Write{.fd = file(O_RDWR | O_SYNC)}, seconds(5)), 5, 0.5); });
  with_barrier("on", [&] { EXPECT_NEAR(wait_s(Fsync{.fd = file(O_RDWR)}, seconds(5)), 5, 0.5); });
}

TEST_F(BarrierTest, LiftsByItselfAndStaysDown) {
  with_barrier("on", [&] {
    Call call{.pid = 100};
    const Nanos began = lane.now();
    EXPECT_TRUE(send(call, Unlink{}));
    EXPECT_EQ(lane.now() - began, seconds(30));
    EXPECT_TRUE(graph->top().reconfigure({{"barrier", "on"}, {"barrier-timeout", "60"}}));
    EXPECT_TRUE(send(call, Unlink{}));
    EXPECT_EQ(lane.now() - began, seconds(30));
  });
}

TEST_F(BarrierTest, DoesNotHoldFailures) {
  with_barrier("on", [&] {
    Call call{.pid = 100};
    const Nanos began = lane.now();
    EXPECT_EQ(send(call, Rmdir{}).error().code, Errno::nosys);
    EXPECT_LT(lane.now() - began, seconds(1));
  });
}

}  // namespace
}  // namespace ashlar
