#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/io_profile.h"
#include "core/reports/traffic.h"
#include "tests/unit/xlators/grouped_write.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/debug/io-stats/tally.h"

namespace ashlar {
namespace {

using std::chrono::milliseconds;

const OptionMap counting = {{"count-fop-hits", "on"}, {"latency-measurement", "on"}};

class IoStatsTest : public XlatorTest {
 public:
  void with_stats(const OptionMap& options, std::function<void()> body) {
    with(built_module("debug/io-stats"), options, [&] {
      stats = dynamic_cast<ProfileSource*>(&graph->top());
      ASSERT_TRUE(stats);
      script();
      body();
    });
  }
  /// Every fop takes a millisecond.
  void script() {
    child->on<Open>([](Call&, Open& op) -> Result<Open::Reply> {
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags))};
    });
    child->on<Opendir>([](Call&, Opendir& op) -> Result<Opendir::Reply> {
      return Opendir::Reply{.fd = FdPtr(new Fd(op.loc.inode, 0))};
    });
    child->on<Read>([](Call&, Read& op) -> Result<Read::Reply> {
      this_fiber::sleep_for(milliseconds(1));
      return Read::Reply{.data = Payload(IoBuf::allocate(op.size))};
    });
    child->on<Write>([](Call&, Write& op) -> Result<Write::Reply> {
      return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
    });
    child->on<Setxattr>(
        [](Call&, Setxattr&) -> Result<Setxattr::Reply> { return Setxattr::Reply{}; });
    child->on<Unlink>([](Call&, Unlink&) -> Result<ParentReply> { return fail(Errno::noent); });
  }
  FdPtr open(std::uint8_t number) {
    Call call;
    auto reply = send(call, Open{.loc = Loc::of(inode(number))});
    return reply ? reply->fd : FdPtr{};
  }
  void read(const FdPtr& fd, std::uint32_t size) {
    Call call;
    EXPECT_TRUE(send(call, Read{.fd = fd, .size = size}));
  }
  void write(const FdPtr& fd, std::size_t size) {
    Call call;
    EXPECT_TRUE(send(call, Write{.fd = fd, .data = Payload(IoBuf::allocate(size))}));
  }
  static FopProfile find(const IoProfile& profile, std::string_view name) {
    for (const FopProfile& fop : profile.fops)
      if (fop.name == name) return fop;
    return {};
  }
  Result<XdataReply> set(const char* key, const std::string& value) {
    Setxattr op;
    op.dict.set_text(DictKey(key), value);
    Call call;
    return send(call, op);
  }

  ProfileSource* stats = nullptr;
};

TEST_F(IoStatsTest, MetersTheRequestsOfClientsWithoutProfiling) {
  with_stats({}, [&] {
    const auto* source = dynamic_cast<const TrafficSource*>(&graph->top());
    ASSERT_TRUE(source);
    const FdPtr fd = open(1);
    Call call{.client = ClientPtr(new Client("CTX_ID:1-GRAPH_ID:0-PID:7-HOST:a\n-PC_NAME:c"))};
    EXPECT_TRUE(send(call, Read{.fd = fd, .size = 100}));
    EXPECT_FALSE(send(call, Unlink{}));
    child->on<Unlink>([](Call&, Unlink&) -> Result<ParentReply> { return fail(Errno::io); });
    EXPECT_FALSE(send(call, Unlink{}));
    const Traffic traffic = source->traffic();
    EXPECT_EQ(traffic.of(RequestKind::read).bytes, 100u);
    EXPECT_GE(traffic.of(RequestKind::read).total_ns, 1'000'000u);
    EXPECT_EQ(traffic.of(RequestKind::read).buckets.front(), 0u);
    EXPECT_EQ(traffic.of(RequestKind::metadata).count, 2u) << "the open had no client";
    EXPECT_EQ(traffic.errors.at("EIO"), 1u);
    EXPECT_EQ(traffic.active.at("a?:7").requests, 3u);
    this_fiber::sleep_for(std::chrono::minutes(2));
    EXPECT_TRUE(source->traffic().active.empty());
    EXPECT_EQ(source->traffic().clients, 1u);
    call.client = {};
    EXPECT_EQ(source->traffic().clients, 0u);
  });
}

TEST_F(IoStatsTest, CountsEachRangeOfAGroupedWriteForItsFile) {
  with_stats(counting, [&] {
    const FdPtr fd = open(9);
    Call call;
    EXPECT_TRUE(send(call, grouped_write(fd, {{0, "a"}, {10, "b"}, {20, "c"}})));
    EXPECT_EQ(find(stats->cumulative_profile(), "WRITE").hits, 1u);
    EXPECT_EQ(stats->top_files(TopKind::write, 1).at(0).value, 3);
  });
}

TEST_F(IoStatsTest, CountsNothingWhileOff) {
  with_stats({}, [&] {
    read(open(9), 4096);
    EXPECT_TRUE(stats->cumulative_profile().fops.empty());
    EXPECT_TRUE(stats->top_files(TopKind::read, 10).empty());
  });
}

TEST_F(IoStatsTest, CountsHitsAndLatenciesAlsoOfFailedFops) {
  with_stats(counting, [&] {
    FdPtr fd = open(9);
    read(fd, 10);
    read(fd, 10);
    Call call;
    EXPECT_FALSE(send(call, Unlink{}));
    const IoProfile profile = stats->cumulative_profile();
    EXPECT_EQ(find(profile, "READ").hits, 2u);
    EXPECT_EQ(find(profile, "READ").latency_min_ns, 1'000'000u);
    EXPECT_EQ(find(profile, "READ").latency_average_ns(), 1e6);
    EXPECT_EQ(find(profile, "UNLINK").hits, 1u);
    EXPECT_EQ(profile.fops.size(), 3u);
  });
}

TEST_F(IoStatsTest, SortsTransfersByPowersOfTwo) {
  with_stats(counting, [&] {
    FdPtr fd = open(9);
    for (std::size_t size : {1, 4095, 4096, 8191, 131072}) write(fd, size);
    read(fd, 512);
    const IoProfile profile = stats->cumulative_profile();
    EXPECT_EQ(profile.writes[0], 1u);
    EXPECT_EQ(profile.writes[11], 1u);
    EXPECT_EQ(profile.writes[12], 2u);
    EXPECT_EQ(profile.writes[17], 1u);
    EXPECT_EQ(profile.reads[9], 1u);
    EXPECT_EQ(profile.read_bytes, 512u);
    EXPECT_EQ(profile.written_bytes, 1u + 4095 + 4096 + 8191 + 131072);
  });
}

TEST_F(IoStatsTest, BeginsANewIntervalUnlessPeeked) {
  with_stats(counting, [&] {
    read(open(9), 10);
    EXPECT_EQ(find(stats->interval_profile(true), "READ").hits, 1u);
    EXPECT_EQ(find(stats->interval_profile(false), "READ").hits, 1u);
    this_fiber::sleep_for(std::chrono::seconds(3));
    const IoProfile second = stats->interval_profile(true);
    EXPECT_EQ(second.interval, 1u);
    EXPECT_EQ(second.duration_s, 3u);
    EXPECT_TRUE(second.fops.empty());
    EXPECT_EQ(find(stats->cumulative_profile(), "READ").hits, 1u);
    stats->clear_profile();
    EXPECT_TRUE(stats->cumulative_profile().fops.empty());
    EXPECT_EQ(stats->interval_profile(true).interval, 0u);
  });
}

TEST_F(IoStatsTest, CountsReleasesAndForgets) {
  with_stats(counting, [&] {
    open(9);
    Call call;
    EXPECT_TRUE(send(call, Opendir{.loc = Loc::of(inode(10, S_IFDIR))}));
    graph->inodes().set_lru_max(1);  // the root or one of the two stays
    const IoProfile profile = stats->cumulative_profile();
    EXPECT_EQ(find(profile, "RELEASE").hits, 1u);
    EXPECT_EQ(find(profile, "RELEASEDIR").hits, 1u);
    EXPECT_GE(find(profile, "FORGET").hits, 1u);
  });
}

TEST_F(IoStatsTest, KnowsOpenFdsEvenWhileOff) {
  with_stats({}, [&] {
    FdPtr first = open(9), second = open(9);
    EXPECT_EQ(stats->open_fds().now, 2u);
    first = {};
    EXPECT_EQ(stats->open_fds().now, 1u);
    EXPECT_EQ(stats->open_fds().most, 2u);
    stats->clear_top();
    EXPECT_EQ(stats->open_fds().most, 1u);
  });
}

TEST_F(IoStatsTest, ListsTheBusiestFilesFirst) {
  with_stats(counting, [&] {
    FdPtr nine = open(9), ten = open(10);
    read(nine, 1000);
    read(ten, 1000);
    read(ten, 4000);
    auto top = stats->top_files(TopKind::read, 10);
    ASSERT_EQ(top.size(), 2u);
    EXPECT_EQ(top[0].gfid, Gfid::reserved(10));
    EXPECT_EQ(top[0].value, 2);
    EXPECT_EQ(stats->top_files(TopKind::read, 1).size(), 1u);
    EXPECT_EQ(stats->top_files(TopKind::read_perf, 1)[0].value, 4.0);
    stats->clear_top();
    EXPECT_TRUE(stats->top_files(TopKind::read, 10).empty());
    read(ten, 1);
    EXPECT_EQ(stats->top_files(TopKind::read, 1)[0].value, 1);
  });
}

TEST(TopListTest, KeepsTheHundredLargest) {
  TopList list;
  for (std::uint64_t i = 1; i <= 150; ++i)
    list.record(Gfid::from_random(i, i * 7), static_cast<double>(i), {});
  auto first = list.first(1000);
  ASSERT_EQ(first.size(), TopList::entries_max);
  EXPECT_EQ(first.front().value, 150);
  EXPECT_EQ(first.back().value, 51);
}

TEST_F(IoStatsTest, DumpsToAFileOnAClient) {
  char directory[] = "/tmp/io-stats-XXXXXX";
  ASSERT_TRUE(::mkdtemp(directory));
  OptionMap options = counting;
  options["ios-dump-directory"] = directory;
  with_stats(options, [&] {
    read(open(9), 4096);
    EXPECT_TRUE(set("trusted.io-stats-dump", "/tmp/somewhere/stats"));
    std::ifstream file(std::string(directory) + "/stats");
    std::stringstream text;
    text << file.rdbuf();
    EXPECT_NE(text.str().find("BytesRead : 4096"), std::string::npos) << text.str();
    EXPECT_NE(text.str().find("READ"), std::string::npos);
    EXPECT_EQ(std::ranges::count(child->seen, "setxattr"), 0);
    EXPECT_EQ(set("trusted.io-stats-dump", "../stats").error(), Errno::inval);
    EXPECT_EQ(set("trusted.io-stats-dump", "").error(), Errno::inval);
  });
  std::filesystem::remove_all(directory);
}

TEST_F(IoStatsTest, ReportsThatTheDumpCannotBeWritten) {
  with_stats({{"ios-dump-directory", "/nowhere/at/all"}},
             [&] { EXPECT_EQ(set("trusted.io-stats-dump", "stats").error(), Errno::noent); });
}

TEST_F(IoStatsTest, DropsTheDumpKeyOnABrick) {
  with_stats({{"unique-id", "/bricks/b1"}, {"ios-dump-directory", "/nowhere/at/all"}}, [&] {
    EXPECT_TRUE(set("trusted.io-stats-dump", "stats"));
    EXPECT_TRUE(child->seen.empty());
    EXPECT_TRUE(set("user.other", "1"));
    EXPECT_EQ(child->seen.back(), "setxattr");
  });
}

TEST_F(IoStatsTest, DumpsRegularlyAsJson) {
  char directory[] = "/tmp/io-stats-XXXXXX";
  ASSERT_TRUE(::mkdtemp(directory));
  OptionMap options = counting;
  options["ios-dump-directory"] = directory;
  options["ios-dump-interval"] = "5";
  with_stats(options, [&] {
    read(open(9), 4096);
    this_fiber::sleep_for(std::chrono::seconds(6));
    std::ifstream file(std::string(directory) + "/io-stats-top.dump");
    std::string text;
    std::getline(file, text);
    EXPECT_TRUE(text.starts_with(R"({"cumulative":{"duration":5,"read_bytes":4096)")) << text;
    EXPECT_NE(text.find(R"("READ":{"hits":1,"avg_ns":1000000.00)"), std::string::npos) << text;
  });
  std::filesystem::remove_all(directory);
}

TEST_F(IoStatsTest, RefusesWhatIsNotBuilt) {
  with_stats({}, [&] {
    Xlator& top = graph->top();
    EXPECT_FALSE(top.reconfigure({{"ios-sample-interval", "10"}}));
    EXPECT_FALSE(top.reconfigure({{"ios-dump-interval", "10"}, {"ios-dump-format", "samples"}}));
    EXPECT_TRUE(top.reconfigure({{"ios-dump-format", "samples"}}));
    EXPECT_FALSE(top.reconfigure({{"log-level", "loud"}}));
    EXPECT_FALSE(top.reconfigure({{"ios-dump-interval", "3601"}}));
  });
}

TEST_F(IoStatsTest, SetsTheLogLevelOfTheProcess) {
  const LogLevel before = log_sink::level();
  with_stats({{"log-level", "WARNING"}}, [&] {
    EXPECT_EQ(log_sink::level(), LogLevel::warning);
    EXPECT_TRUE(graph->top().reconfigure({{"log-level", "DEBUG"}}));
    EXPECT_EQ(log_sink::level(), LogLevel::debug);
  });
  log_sink::set_level(before);
}

TEST_F(IoStatsTest, ShowsItsCountersInAStatedump) {
  with_stats(counting, [&] {
    FdPtr fd = open(9);
    read(fd, 4096);
    StateDump dump;
    graph->dump(dump);
    EXPECT_NE(dump.text().find("[xlator.debug.io-stats.top]"), std::string::npos);
    EXPECT_NE(dump.text().find("READ=1,latency:1000000.00"), std::string::npos) << dump.text();
  });
}

}  // namespace
}  // namespace ashlar
