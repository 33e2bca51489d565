#include "xlators/pass-through/pass_through.h"

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

class PassThroughTest : public XlatorTest {
 public:
  static XlatorModule module(const char* type) {
    return {xlator_abi_hash(), type, &PassThrough::make, &PassThrough::options};
  }
  static Result<std::unique_ptr<Xlator>> make(const char* type, const OptionMap& options,
                                              std::size_t children = 1) {
    return PassThrough::make(
        {.name = "vol-x", .type = type, .children = std::vector<Xlator*>(children)}, options);
  }
};

std::string last_info;  // NOLINT: the observer is a plain function

void keep_info(LogLevel level, std::string_view line) {
  if (level == LogLevel::info) last_info = line;
}

TEST_F(PassThroughTest, PassesAFopToTheChildAndItsReplyBack) {
  with(module("features/quota"), {{"server-quota", "off"}}, [&] {
    child->on<Stat>(
        [](Call&, Stat&) -> Result<StatReply> { return StatReply{.stat = {.size = 42}}; });
    Call call;
    auto reply = send(call, Stat{.loc = Loc::of(inode(9))});
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->stat.size, 42u);
  });
}

TEST_F(PassThroughTest, PassesTheChildsErrorUp) {
  with(module("features/marker"), {}, [&] {
    child->on<Unlink>([](Call&, Unlink&) -> Result<ParentReply> { return fail(Errno::noent); });
    Call call;
    auto reply = send(call, Unlink{.loc = Loc::of(inode(1), "a")});
    ASSERT_FALSE(reply);
    EXPECT_EQ(reply.error(), Errno::noent);
  });
}

TEST_F(PassThroughTest, SaysThatAPerformanceXlatorIsNotBuilt) {
  last_info.clear();
  log_sink::set_observer(&keep_info);
  with(module("performance/md-cache"), {}, [] {});
  log_sink::set_observer(nullptr);
  EXPECT_NE(last_info.find("performance/md-cache passes through: not built yet"), std::string::npos)
      << last_info;
}

TEST_F(PassThroughTest, AcceptsTheOptionsOfGeoReplication) {
  with(module("features/marker"), {{"xtime", "on"}},
       [&] { EXPECT_TRUE(graph->top().reconfigure({{"xtime", "off"}})); });
}

TEST_F(PassThroughTest, TakesOneChildAndRefusesMore) {
  EXPECT_TRUE(make("features/marker", {}, 1));
  auto refused = make("features/marker", {}, 2);
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().detail.find("2 subvolumes"), std::string::npos);
  EXPECT_FALSE(make("features/marker", {}, 0));
}

}  // namespace
}  // namespace ashlar
