#include <fcntl.h>

#include <array>
#include <set>

#include "tests/unit/xlators/xlator_test.h"
#include "xlators/debug/error-gen/errors.h"

namespace ashlar {
namespace {

class ErrorGenTest : public XlatorTest {
 public:
  void with_errors(const OptionMap& options, std::function<void()> body) {
    with(built_module("debug/error-gen"), options, [&] {
      child->on<Stat>([](Call&, Stat&) { return Stat::Reply{}; });
      child->on<Access>([](Call&, Access&) { return Access::Reply{}; });
      child->on<Write>([](Call&, Write& op) {
        return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
      });
      body();
    });
  }
  template <class F>
  Errno outcome_of() {
    Call call;
    auto reply = send(call, F{.loc = Loc::of(inode(20))});
    return reply ? Errno::ok : reply.error().code;
  }
  /// The places, from 1, of those of `count` stats that fail.
  std::vector<int> failures(int count) {
    std::vector<int> places;
    for (int place = 1; place <= count; ++place)
      if (outcome_of<Stat>() != Errno::ok) places.push_back(place);
    return places;
  }
};

TEST_F(ErrorGenTest, FailsEveryTenthByDefault) {
  with_errors({}, [&] {
    EXPECT_EQ(failures(35), (std::vector<int>{10, 20, 30}));
    EXPECT_EQ(child->seen.size(), 32u);
  });
}

TEST_F(ErrorGenTest, FailsTheShareThatItIsTold) {
  with_errors({{"failure", "50%"}}, [&] {
    EXPECT_EQ(failures(6), (std::vector<int>{2, 4, 6}));
    ASSERT_TRUE(graph->top().reconfigure({{"failure", "100"}}));
    EXPECT_EQ(failures(3), (std::vector<int>{1, 2, 3}));
    ASSERT_TRUE(graph->top().reconfigure({{"failure", "0"}}));
    EXPECT_TRUE(failures(200).empty());
  });
}

TEST_F(ErrorGenTest, FailsAtRandomAndTheSameWithTheSameSeed) {
  struct Run final : ErrorGenTest {
    void TestBody() override {}
  };
  std::array<std::vector<int>, 2> failed;
  for (std::vector<int>& places : failed) {
    Run run;
    run.with_errors({{"failure", "20"}, {"random-failure", "on"}},
                    [&] { places = run.failures(1000); });
  }
  EXPECT_EQ(failed[0], failed[1]);
  EXPECT_NEAR(static_cast<double>(failed[0].size()), 200, 60);
  std::set<int> gaps;
  for (std::size_t i = 1; i < failed[0].size(); ++i) gaps.insert(failed[0][i] - failed[0][i - 1]);
  EXPECT_GT(gaps.size(), 5u);
}

TEST_F(ErrorGenTest, GivesTheNamedError) {
  with_errors({{"failure", "100"}, {"error-no", "ENOSPC"}}, [&] {
    EXPECT_EQ(outcome_of<Stat>(), Errno::nospc);
    EXPECT_EQ(outcome_of<Access>(), Errno::nospc);
  });
}

TEST_F(ErrorGenTest, GivesErrorsThatFitTheFopWhenNoneIsNamed) {
  with_errors({{"failure", "100"}}, [&] {
    std::set<Errno> seen;
    for (int i = 0; i < 200; ++i) seen.insert(outcome_of<Stat>());
    const auto fitting = plausible_errors<Stat>();
    EXPECT_EQ(seen, std::set<Errno>(fitting.begin(), fitting.end()));
  });
}

TEST_F(ErrorGenTest, FailsTheNamedFopsOnly) {
  with_errors({{"failure", "100"}, {"error-no", "EIO"}, {"enable", "access, write"}}, [&] {
    EXPECT_EQ(outcome_of<Stat>(), Errno::ok);
    EXPECT_EQ(outcome_of<Access>(), Errno::io);
  });
}

TEST_F(ErrorGenTest, CutsWritesShort) {
  with_errors({{"failure", "100"}, {"error-no", "GF_ERROR_SHORT_WRITE"}}, [&] {
    Call call;
    auto reply = send(call, Write{.fd = Fd::anonymous(inode(20), O_WRONLY),
                                  .data = Payload(IoBuf::copy_of(std::string_view("123456")))});
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->written, 3u);
    EXPECT_EQ(outcome_of<Stat>(), Errno::io);
  });
}

TEST_F(ErrorGenTest, RefusesNamesThatItDoesNotKnow) {
  with_errors({}, [&] {
    for (const auto& [option, value] :
         {std::pair{"enable", "fly"}, {"error-no", "EFLY"}, {"failure", "101"}}) {
      Result<Void> refused = graph->top().reconfigure({{option, value}});
      ASSERT_FALSE(refused) << option;
      EXPECT_NE(refused.error().detail.find(value), std::string::npos) << refused.error().detail;
    }
  });
}

TEST_F(ErrorGenTest, CountsForStateDumps) {
  with_errors({{"failure", "50"}}, [&] {
    failures(10);
    StateDump dump;
    graph->dump(dump);
    EXPECT_NE(dump.text().find("[xlator.debug.error-gen.top.priv]\nop_count=10\nfailed=5\n"),
              std::string::npos)
        << dump.text();
  });
}

TEST_F(ErrorGenTest, KnowsAllTheNamesThatTheVolumeOptionAccepts) {
  for (const char* name : {"ENOENT",       "ENOTDIR",
                           "ENAMETOOLONG", "EACCES",
                           "EBADF",        "EFAULT",
                           "ENOMEM",       "EINVAL",
                           "EIO",          "EEXIST",
                           "ENOSPC",       "EPERM",
                           "EROFS",        "EBUSY",
                           "EISDIR",       "ENOTEMPTY",
                           "EMLINK",       "ENODEV",
                           "EXDEV",        "EMFILE",
                           "ENFILE",       "ENOSYS",
                           "EINTR",        "EFBIG",
                           "EAGAIN",       "GF_ERROR_SHORT_WRITE"})
    EXPECT_TRUE(error_named(name)) << name;
  EXPECT_FALSE(error_named("enoent"));
}

template <class... F>
bool all_have_errors(FopList<F...>) {
  return (!plausible_errors<F>().empty() && ...);
}

TEST_F(ErrorGenTest, HasErrorsForEveryFop) { EXPECT_TRUE(all_have_errors(AllFops{})); }

}  // namespace
}  // namespace ashlar
