#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class DelayGenTest : public XlatorTest {
 public:
  void with_delays(const OptionMap& options, std::function<void()> body) {
    with(built_module("debug/delay-gen"), options, [&] {
      child->on<Stat>([](Call&, Stat&) { return Stat::Reply{}; });
      child->on<Access>([](Call&, Access&) -> Result<Access::Reply> { return fail(Errno::acces); });
      body();
    });
  }
  /// Time that one of it takes.
  template <class F>
  Nanos time_of() {
    const Nanos begin = lane.now();
    Call call;
    static_cast<void>(send(call, F{.loc = Loc::of(inode(20))}));
    return lane.now() - begin;
  }
};

TEST_F(DelayGenTest, DelaysAllFopsForAsLongAsItIsTold) {
  with_delays({{"delay-percentage", "100%"}, {"delay-duration", "2500"}}, [&] {
    EXPECT_EQ(time_of<Stat>(), 2500us);
    EXPECT_EQ(time_of<Access>(), 2500us);
    EXPECT_EQ(child->seen, (std::vector<std::string>{"stat", "access"}));
  });
}

TEST_F(DelayGenTest, DelaysTheNamedFopsOnly) {
  with_delays({{"delay-percentage", "100"}, {"enable", "Access,write"}}, [&] {
    EXPECT_EQ(time_of<Stat>(), 0us);
    EXPECT_EQ(time_of<Access>(), 100ms);
    ASSERT_TRUE(graph->top().reconfigure({{"delay-percentage", "100"}, {"enable", "stat"}}));
    EXPECT_EQ(time_of<Stat>(), 100ms);
    EXPECT_EQ(time_of<Access>(), 0us);
  });
}

TEST_F(DelayGenTest, DelaysAShare) {
  with_delays({}, [&] {
    int delayed = 0;
    for (int i = 0; i < 1000; ++i) delayed += time_of<Stat>() == 100ms;
    EXPECT_NEAR(delayed, 100, 40);
    ASSERT_TRUE(graph->top().reconfigure({{"delay-percentage", "0%"}}));
    for (int i = 0; i < 100; ++i) EXPECT_EQ(time_of<Stat>(), 0us);
  });
}

TEST_F(DelayGenTest, RefusesNamesThatAreNoFops) {
  with_delays({}, [&] {
    Result<Void> refused = graph->top().reconfigure({{"enable", "fly"}});
    ASSERT_FALSE(refused);
    EXPECT_NE(refused.error().detail.find("\"fly\""), std::string::npos) << refused.error().detail;
  });
}

}  // namespace
}  // namespace ashlar
