#include <fcntl.h>
#include <unistd.h>

#include "tests/unit/xlators/xlator_test.h"
#include "xlators/debug/trace/describe_fop.h"

namespace ashlar {
namespace {

std::vector<std::string> logged;

class TraceTest : public XlatorTest {
 public:
  void SetUp() override {
    logged.clear();
    log_sink::open("/dev/null");
    log_sink::set_observer([](LogLevel, std::string_view line) { logged.emplace_back(line); });
  }
  void TearDown() override {
    log_sink::set_observer(nullptr);
    log_sink::open("-");
  }
  void with_trace(const OptionMap& options, std::function<void()> body) {
    with(built_module("debug/trace"), options, [&] {
      child->on<Stat>([](Call&, Stat& op) -> Result<Stat::Reply> {
        return Stat::Reply{.stat = {.gfid = op.loc.gfid(), .size = 77, .mode = S_IFREG | 0640}};
      });
      child->on<Unlink>([](Call&, Unlink&) -> Result<Unlink::Reply> { return fail(Errno::acces); });
      body();
    });
  }
  void stat() {
    Call call{.uid = 5};
    ASSERT_TRUE(send(call, Stat{.loc = Loc::of(inode(20))}));
  }
  void unlink() {
    Call call;
    EXPECT_EQ(send(call, Unlink{.loc = Loc::of(inode(1, S_IFDIR), "f")}).error(), Errno::acces);
  }
  std::string history() {
    StateDump dump;
    graph->dump(dump);
    return dump.text();
  }
  static std::size_t count(const std::string& text, std::string_view part) {
    std::size_t found = 0;
    for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1))
      ++found;
    return found;
  }
};

TEST_F(TraceTest, WritesNothingUnlessAsked) {
  with_trace({}, [&] {
    stat();
    EXPECT_EQ(count(history(), "message="), 0u);
  });
  EXPECT_TRUE(logged.empty());
}

TEST_F(TraceTest, LogsWhatIsAskedAndHowItWent) {
  with_trace({{"log-file", "on"}}, [&] {
    stat();
    unlink();
  });
  ASSERT_EQ(logged.size(), 4u);
  const std::string gfid = Gfid::reserved(20).text();
  EXPECT_NE(logged[0].find("1: stat <gfid:" + gfid + "> uid=5"), std::string::npos) << logged[0];
  EXPECT_NE(logged[1].find("1: stat done stat={gfid=" + gfid), std::string::npos) << logged[1];
  EXPECT_NE(logged[1].find("size=77"), std::string::npos) << logged[1];
  EXPECT_NE(logged[2].find("/f"), std::string::npos) << logged[2];
  EXPECT_NE(logged[3].find("2: unlink failed: Permission denied"), std::string::npos) << logged[3];
}

TEST_F(TraceTest, KeepsTheLastLinesForStateDumps) {
  with_trace({{"log-history", "on"}, {"history-size", "4"}}, [&] {
    for (int i = 0; i < 10; ++i) stat();
    const std::string text = history();
    EXPECT_NE(text.find("[xlator.debug.trace.history]"), std::string::npos);
    EXPECT_EQ(count(text, "message="), 4u);
    EXPECT_EQ(count(text, "message=9: "), 2u);
    EXPECT_EQ(count(text, "message=10: "), 2u);
    ASSERT_TRUE(graph->top().reconfigure({}));
    EXPECT_EQ(count(history(), "message="), 0u);
  });
  EXPECT_TRUE(logged.empty());
}

TEST_F(TraceTest, TracesTheFopsThatItIsTold) {
  with_trace({{"log-history", "on"}, {"include-ops", "STAT, unlink"}, {"exclude-ops", "stat"}},
             [&] {
               stat();
               EXPECT_EQ(count(history(), "message="), 0u);
               unlink();
               EXPECT_EQ(count(history(), "message="), 2u);
               ASSERT_TRUE(graph->top().reconfigure({{"log-history", "on"}}));
               stat();
               EXPECT_EQ(count(history(), "message="), 4u);
             });
}

TEST_F(TraceTest, RefusesNamesThatAreNoFops) {
  with_trace({}, [&] {
    Result<Void> refused = graph->top().reconfigure({{"include-ops", "stat,fly"}});
    ASSERT_FALSE(refused);
    EXPECT_NE(refused.error().detail.find("\"fly\""), std::string::npos) << refused.error().detail;
    EXPECT_FALSE(graph->top().reconfigure({{"exclude-ops", "fly"}}));
  });
}

TEST_F(TraceTest, IsNotMuted) {
  with_trace({{"log-file", "on"}}, [&] {
    std::string path = testing::TempDir() + "/ashlar-trace-XXXXXX";
    const int fd = ::mkstemp(path.data());
    ASSERT_GE(fd, 0);
    ASSERT_TRUE(log_sink::open(path));
    for (int i = 0; i < log_sink::burst_max; ++i) stat();
    log_sink::open("/dev/null");
    std::string text(1 << 20, '\0');
    text.resize(static_cast<std::size_t>(::read(fd, text.data(), text.size())));
    EXPECT_EQ(count(text, "\n"), 2u * log_sink::burst_max);
    ::close(fd);
    ::unlink(path.c_str());
  });
}

TEST(DescribeFop, ShowsWhatXattrsSay) {
  Xattrop op;
  op.dict.set_bytes(DictKey("trusted.afr.dirty"), std::string("\0\0\0\1", 4));
  op.dict.set_text(DictKey("name"), "{");
  op.xdata.set_bytes(DictKey("long"), std::string(65, 'x'));
  const std::string text = describe_request(op);
  EXPECT_NE(text.find(" dict={trusted.afr.dirty=0x00000001 name={} xdata={long=(65 bytes)}"),
            std::string::npos)
      << text;
}

template <class F>
void expect_to_be_described() {
  EXPECT_TRUE(describe_request(F{}).starts_with(F::name)) << F::name;
  EXPECT_TRUE(describe_outcome<F>(typename F::Reply{}).starts_with(F::name)) << F::name;
}
template <class... F>
void expect_all_to_be_described(FopList<F...>) {
  (expect_to_be_described<F>(), ...);
}

TEST_F(TraceTest, DescribesEveryFop) { expect_all_to_be_described(AllFops{}); }

TEST_F(TraceTest, NamesBothEndsOfARename) {
  with_trace({}, [&] {
    const std::string text = describe_request(
        Rename{.from = Loc::of(inode(1, S_IFDIR), "a"), .to = Loc::of(inode(2, S_IFDIR), "b")});
    EXPECT_EQ(text, "rename <gfid:" + Gfid::root().text() +
                        ">/a to <gfid:" + Gfid::reserved(2).text() + ">/b");
    EXPECT_EQ(describe_request(
                  Read{.fd = Fd::anonymous(inode(20), O_RDONLY), .offset = 4096, .size = 100}),
              "read fd of <gfid:" + Gfid::reserved(20).text() + "> offset=4096 size=100");
  });
}

}  // namespace
}  // namespace ashlar
