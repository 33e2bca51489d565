// The change journal's records, cursors and gaps, on a real directory and with virtual time.
#include <fcntl.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/runtime/sim_lane.h"
#include "protocol/journal/codec.h"
#include "protocol/journal/reader.h"
#include "tests/unit/xlators/grouped_write.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/features/changelog/writer.h"

namespace ashlar::journal {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;
using Ends = std::map<std::uint64_t, std::uint64_t>;

TEST(JournalRanges, MergesWhatOverlapsOrTouches) {
  Ranges ranges;
  for (const auto& [begin, end] : Ends{{10, 20}, {30, 40}, {50, 60}, {70, 70}})
    ranges.add(begin, end);
  ranges.add(12, 15);
  ranges.add(20, 35);
  ranges.add(45, 50);
  EXPECT_EQ(ranges.ends(), (Ends{{10, 40}, {45, 60}}));
}

TEST(JournalCodec, RejectsEveryTruncatedRecord) {
  std::string bytes;
  append_record(bytes, {.fop = NameChange::Fop::rename,
                        .name = {Gfid::root(), "new"},
                        .old_name = {Gfid::root(), "old"},
                        .pid = -3});
  const NameChange change = decode_records(bytes).value().names.at(0);
  EXPECT_EQ(change.old_name.name, "old");
  EXPECT_EQ(change.pid, -3);
  for (std::size_t size = 1; size < bytes.size(); ++size)
    EXPECT_FALSE(decode_records(bytes.substr(0, size))) << size;
  EXPECT_FALSE(Position::decode("1 0 1 vol-client-0 5"));
}

class JournalTest : public testing::Test {
 public:
  void SetUp() override {
    log_sink::set_level(LogLevel::none);
    brick = fs::temp_directory_path() / "journal-XXXXXX";
    ASSERT_NE(::mkdtemp(brick.data()), nullptr);
    fs::create_directory(brick + "/.glusterfs");
  }
  void TearDown() override { fs::remove_all(brick); }

  /// Starts on an empty brick, with the cursor at the end.
  void run(const std::function<void()>& body) {
    lane.spawn([&] {
      start("");
      cursor = {.time_s = 1};
      EXPECT_EQ(read(), "");
      body();
    });
    lane.run();
  }
  void start(const std::string& closed) {
    writer = std::make_unique<Writer>(lane, log, brick, limits, closed);
    writer->open();
  }
  void add(const std::string& name) { writer->add({.name = {Gfid::root(), name}}); }
  void flush() { EXPECT_TRUE(writer->read({.cursor = {.time_s = Cursor::latest_s}})); }
  /// The names up to the end, with "?" for a gap and "!" for a gap without a beginning.
  std::string read() {
    std::string text;
    for (;;) {
      const ReadReply reply = writer->read({.cursor = cursor}).value();
      const Records records = decode_records(reply.records).value();
      for (const NameChange& change : records.names) text += change.name.name;
      if (reply.gap) text += reply.gap->since_s == 0 ? '!' : '?';
      cursor = reply.gap ? reply.gap->rewound : reply.cursor;
      if (reply.at_end) return text;
    }
  }
  std::string journal() const { return brick + "/.glusterfs/journal"; }

  SimLane lane{1};
  Log log{"journal"};
  std::string brick;
  Writer::Limits limits{.age_s = 3600, .bytes = 1 << 20};
  std::unique_ptr<Writer> writer;
  Cursor cursor;
};

TEST_F(JournalTest, ALateFlushDoesNotMoveAChangeOutOfAPeriod) {
  run([&] {
    const std::int64_t until_s = lane.wall_time().sec + 5;
    for (const char* name : {"within", "after"}) {
      add(name);
      this_fiber::sleep_for(10s);
    }
    const ReadReply reply = writer->read({.cursor = cursor, .until_s = until_s}).value();
    const Records records = decode_records(reply.records).value();
    ASSERT_EQ(records.names.size(), 1U);
    EXPECT_EQ(records.names[0].name.name, "within");
  });
}

TEST_F(JournalTest, ContinuesWithoutAGapOnlyAfterACleanStop) {
  run([&] {
    add("a");
    EXPECT_EQ(writer->close(), "") << "the change may not be on the disk";
    writer->checkpoint();
    start(writer->close());
    add("b");
    EXPECT_EQ(read(), "ab");
    add("c");
    start("");
    EXPECT_TRUE(read().starts_with('?'));
  });
}

TEST_F(JournalTest, RepeatsTheRecordsThatAPowerLossMayHaveUndone) {
  run([&] {
    for (const char* name : {"a", "b", "c"}) {
      this_fiber::sleep_for(30s);
      writer->checkpoint();
      this_fiber::sleep_for(30s);
      add(name);
      EXPECT_EQ(read(), name);
    }
    this_fiber::sleep_for(30s);
    std::ofstream(journal() + "/1", std::ios::app) << "a torn block";
    start("");
    add("d");
    EXPECT_EQ(read(), "?bcd");
  });
}

TEST_F(JournalTest, ReportsExpiredAndDamagedRecordsAsGaps) {
  run([&] {
    add("a");
    flush();
    for (int i = 0; i < 3; ++i) {
      this_fiber::sleep_for(40min);
      flush();
    }
    add("b");
    EXPECT_EQ(read(), "?") << "the scan covers all that follows";
    add("c");
    flush();
    const std::string segment = journal() + '/' + std::to_string(cursor.segment);
    std::fstream(segment).seekp(-1, std::ios::end) << 'x';
    EXPECT_EQ(read(), "?");
    add("d");
    EXPECT_EQ(read(), "d");
  });
}

TEST_F(JournalTest, StaysNearItsSizeLimit) {
  run([&] {
    for (int i = 0; i < 10000; ++i) {
      add(std::string(200, 'x'));
      if (i % 200 == 0) flush();
    }
    EXPECT_LT(writer->status().get_int("bytes"), limits.bytes * 9 / 8);
    EXPECT_EQ(read(), "?");
  });
}

TEST_F(JournalTest, SurvivesTheDeletionOfItsFiles) {
  run([&] {
    add("a");
    flush();
    fs::remove_all(journal());
    add("b");
    EXPECT_EQ(read(), "?b");
    fs::remove_all(journal());
    start("");
    EXPECT_EQ(read(), "!");
  });
}

TEST_F(JournalTest, KnowsWhenItWasRestoredToAnEarlierState) {
  run([&] {
    writer->checkpoint();
    const std::string closed = writer->close();
    fs::copy(journal(), brick + "/copy");
    start(closed);
    add("a");
    EXPECT_EQ(read(), "a");
    fs::remove_all(journal());
    fs::rename(brick + "/copy", journal());
    start(closed);
    add("b");
    EXPECT_EQ(read(), "!");
  });
}

TEST_F(JournalTest, MergesTheWritesOfAFileIntoRegions) {
  run([&] {
    constexpr std::uint64_t mib = 1 << 20;
    writer->add(Gfid::root(), 5, 10, true);
    writer->add(Gfid::root(), 4 * mib - 1, 4 * mib + 1, false);
    writer->add(Gfid::root(), 21 * mib, Ranges::infinity, true);
    const Records records = decode_records(writer->read({.cursor = cursor})->records).value();
    const ObjectChange& change = records.objects.at(Gfid::root());
    EXPECT_EQ(change.data.ends(), (Ends{{0, 8 * mib}, {20 * mib, Ranges::infinity}}));
    EXPECT_FALSE(change.is_migration);
  });
}

class ChangelogTest : public XlatorTest {
 public:
  /// Returns the records of what `body` does.
  Records records_of(const std::function<void(Call&)>& body) {
    std::string brick = fs::temp_directory_path() / "journal-XXXXXX";
    EXPECT_NE(::mkdtemp(brick.data()), nullptr);
    fs::create_directory(brick + "/.glusterfs");
    Records records;
    with(built_module("features/changelog"), {{"changelog", "on"}, {"changelog-brick", brick}},
         [&] {
           Call call;
           const auto read_from = [&](const Cursor& cursor) {
             Ipc op{.op = read_ipc};
             op.xdata.set_bytes(message_key, encode(ReadRequest{.cursor = cursor}));
             return decode<ReadReply>(*send(call, op).value().xdata.get_bytes(message_key)).value();
           };
           const Cursor end = read_from({.time_s = Cursor::latest_s}).cursor;
           body(call);
           records = decode_records(read_from(end).records).value();
         });
    fs::remove_all(brick);
    return records;
  }
};

TEST_F(ChangelogTest, AScanFindsWhatChangedWhileTheClockWasBehind) {
  for (const std::string_view when : {"never", "during a change", "at the start"}) {
    std::string brick = fs::temp_directory_path() / "journal-XXXXXX";
    ASSERT_NE(::mkdtemp(brick.data()), nullptr);
    const std::string handle = brick + "/.glusterfs/00/00/" + Gfid::reserved(9).text();
    fs::create_directories(fs::path(handle).parent_path());
    std::ofstream(handle).put('x');
    struct stat st{};
    ASSERT_EQ(::stat(handle.c_str(), &st), 0);
    // The file has the machine's time, which plays the part of the wrong one.
    const std::int64_t read_until_s = st.st_ctim.tv_sec + 3600;
    lane.shift_clock(std::chrono::seconds(read_until_s - lane.wall_time().sec));
    const OptionMap options = {{"changelog", "on"}, {"changelog-brick", brick}};
    with(built_module("features/changelog"), options, [&] {
      if (when != "during a change") return;
      child->on<Write>([](Call&, Write&) { return Write::Reply{}; });
      lane.shift_clock(-1h);
      Call call;
      EXPECT_TRUE(send(call, grouped_write(Fd::anonymous(inode(9), O_RDWR), {{5, "a"}})));
      lane.shift_clock(1h);
    });
    if (when == "at the start") {
      lane.shift_clock(-1h);
      with(built_module("features/changelog"), options, [] {});
      lane.shift_clock(1h);
    }
    with(built_module("features/changelog"), options, [&] {
      Call call;
      Ipc op{.op = scan_ipc};
      op.xdata.set_bytes(message_key, encode(ScanRequest{.since_s = read_until_s,
                                                         .first_step = steps_per_pass,
                                                         .end_step = steps_per_pass + 1}));
      const Ipc::Reply reply = send(call, op).value();
      EXPECT_EQ(decode<ScanReply>(*reply.xdata.get_bytes(message_key))->gfids.size(),
                when == "never" ? 0U : 1U)
          << when;
    });
    fs::remove_all(brick);
  }
}

TEST_F(ChangelogTest, RecordsEachRangeOfAGroupedWrite) {
  constexpr std::uint64_t mib = 1 << 20;
  const Records records = records_of([&](Call& call) {
    child->on<Write>([](Call&, Write&) { return Write::Reply{}; });
    const FdPtr fd = Fd::anonymous(inode(9), O_RDWR);
    ASSERT_TRUE(send(call, grouped_write(fd, {{5, "a"}, {21 * mib, "b"}})));
  });
  EXPECT_EQ(records.objects.at(Gfid::reserved(9)).data.ends(),
            (Ends{{0, 4 * mib}, {20 * mib, 24 * mib}}));
}

TEST_F(ChangelogTest, RecordsASizeThatIsSetToZeroButNotOneThatIsRead) {
  const Records records = records_of([&](Call& call) {
    child->on<Xattrop>([](Call&, Xattrop&) { return Xattrop::Reply{}; });
    Dict zeros;
    zeros.set_bytes(DictKey("trusted.glusterfs.shard.file-size"), std::string(32, '\0'));
    ASSERT_TRUE(send(call, Xattrop{Loc::of(inode(8)), XattropFlags::add64, zeros}));
    ASSERT_TRUE(send(call, Xattrop{Loc::of(inode(9)), XattropFlags::get_and_set, zeros}));
  });
  EXPECT_FALSE(records.objects.contains(Gfid::reserved(8)));
  EXPECT_TRUE(records.objects.contains(Gfid::reserved(9)));
}

}  // namespace
}  // namespace ashlar::journal
