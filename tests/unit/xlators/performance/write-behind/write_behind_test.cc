#include <fcntl.h>

#include <algorithm>
#include <random>

#include "protocol/inode_keys.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// One file on a brick that takes its time.
class WriteBehindTest : public XlatorTest {
 public:
  void with_file(BodyRef<> body, OptionMap options = {}) {
    with(built_module("performance/write-behind"), options, [&] {
      script_data();
      child->on<Flush>([this](Call&, Flush&) -> Result<Flush::Reply> {
        this_fiber::sleep_for(delay());
        ++flushes;
        return Flush::Reply{};
      });
      child->on<Fsync>([this](Call&, Fsync&) -> Result<Fsync::Reply> {
        synced = content;
        return Fsync::Reply{};
      });
      child->on<Lk>([](Call&, Lk&) { return Lk::Reply{}; });
      child->on<Getxattr>([](Call&, Getxattr&) { return Getxattr::Reply{}; });
      fd = FdPtr(new Fd(inode(7), O_RDWR));
      body();
      fd = {};
    });
  }

  void with_flush_behind(BodyRef<> body) { with_file(body, {{"flush-behind", "on"}}); }

  void script_data() {
    child->on<Write>([this](Call& call, Write& op) -> Result<Write::Reply> {
      writer = call.uid;
      ++in_flight;
      in_flight_max = std::max(in_flight_max, in_flight);
      if (writes_in_turn) turn.lock();
      this_fiber::sleep_for(delay());
      if (writes_in_turn) turn.unlock();
      --in_flight;
      if (failure != Errno::ok) return fail(failure);
      ++writes;
      const std::string data = op.data.to_string().substr(0, short_write);
      if (content.size() < op.offset + data.size()) content.resize(op.offset + data.size());
      std::ranges::copy(data, content.begin() + static_cast<std::ptrdiff_t>(op.offset));
      return Write::Reply{.written = static_cast<std::uint32_t>(data.size()), .poststat = stat()};
    });
    child->on<Read>([this](Call&, Read& op) -> Result<Read::Reply> {
      this_fiber::sleep_for(delay());
      Read::Reply reply;
      if (op.offset < content.size())
        reply.data = Payload(IoBuf::copy_of(content.substr(op.offset, op.size)));
      return reply;
    });
    child->on<Fstat>([this](Call&, Fstat&) { return Fstat::Reply{.stat = stat()}; });
    child->on<Lookup>([this](Call&, Lookup&) { return Lookup::Reply{.stat = stat()}; });
    child->on<Ftruncate>([this](Call&, Ftruncate& op) -> Result<Ftruncate::Reply> {
      this_fiber::sleep_for(delay());
      content.resize(op.offset);
      return Ftruncate::Reply{.poststat = stat()};
    });
  }

  Iatt stat() const {
    Iatt iatt;
    iatt.gfid = Gfid::reserved(7);
    iatt.mode = S_IFREG | 0644;
    iatt.size = content.size();
    return iatt;
  }
  Nanos delay() { return std::chrono::microseconds(delay_us(random)); }

  Result<Write::Reply> write(std::uint64_t offset, std::string_view text) {
    Call call{.uid = 1000, .pid = 42};
    return send(call, Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(text))});
  }
  void must_write(std::uint64_t offset, std::string_view text) {
    const auto reply = write(offset, text);
    EXPECT_TRUE(reply) << describe(reply.error());
  }
  std::string read(std::uint64_t offset, std::uint32_t size) {
    Call call;
    auto reply = send(call, Read{.fd = fd, .offset = offset, .size = size});
    EXPECT_TRUE(reply) << describe(reply.error());
    return reply ? reply->data.to_string() : "";
  }
  std::uint64_t size() {
    Call call;
    auto reply = send(call, Fstat{.fd = fd});
    EXPECT_TRUE(reply);
    return reply->stat.size;
  }
  Errno fsync() {
    Call call;
    auto reply = send(call, Fsync{.fd = fd});
    return reply ? Errno::ok : reply.error().code;
  }
  Errno flush(std::int32_t pid = 42) {
    Call call{.pid = pid};
    auto reply = send(call, Flush{.fd = fd});
    return reply ? Errno::ok : reply.error().code;
  }

  FdPtr fd;
  std::string content, synced;
  std::mt19937 random{1};
  std::uniform_int_distribution<int> delay_us{50, 400};
  Errno failure = Errno::ok;
  bool writes_in_turn = false;  ///< As disperse does.
  Mutex turn;
  std::uint32_t writer = 0;
  std::size_t short_write = std::string::npos;
  int writes = 0, flushes = 0, in_flight = 0, in_flight_max = 0;
};

TEST_F(WriteBehindTest, AWriteIsAnsweredAtOnceAndSyncedByFsync) {
  with_file([&] {
    const Nanos start = lane.now();
    auto reply = write(0, "hello");
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->written, 5u);
    EXPECT_EQ(lane.now(), start);
    EXPECT_EQ(content, "");
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(synced, "hello");
    EXPECT_EQ(writer, 1000u) << "who writes decides whether set-user-id bits stay";
  });
}

TEST_F(WriteBehindTest, LooksSeeWhatWasWritten) {
  with_file([&] {
    must_write(0, "0123456789");
    EXPECT_EQ(size(), 10u);
    must_write(4096, "far");
    EXPECT_EQ(read(4096, 10), "far");
    must_write(2, "xx");
    EXPECT_EQ(read(0, 6), "01xx45");
    must_write(8192, "end");
    Call call;
    auto found = send(call, Lookup{.loc = Loc::of(inode(1, S_IFDIR), "name")});
    ASSERT_TRUE(found);
    EXPECT_EQ(found->stat.size, 8195u);
  });
}

TEST_F(WriteBehindTest, ALookupThatAWriteOvertakesIsMadeAgain) {
  with_file([&] {
    child->on<Lookup>([this](Call&, Lookup&) -> Result<Lookup::Reply> {
      const Iatt before = stat();
      this_fiber::sleep_for(2ms);
      return Lookup::Reply{.stat = before};
    });
    must_write(0, "0123456789");
    Call call;
    auto found = send(call, Lookup{.loc = Loc::of(inode(1, S_IFDIR), "name")});
    ASSERT_TRUE(found);
    EXPECT_EQ(found->stat.size, 10u);
  });
}

TEST_F(WriteBehindTest, AHoleBeforeAWaitingWriteReadsAsZeros) {
  with_file([&] {
    must_write(100, "x");
    EXPECT_EQ(read(0, 10), std::string(10, '\0'));
  });
}

TEST_F(WriteBehindTest, AdjacentSmallWritesAreJoined) {
  with_file([&] {
    const std::string page(4096, 'p');
    for (int i = 0; i < 64; ++i) must_write(static_cast<std::uint64_t>(i) * 4096, page);
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(content.size(), 64u * 4096);
    EXPECT_LE(writes, 4);
  });
}

TEST_F(WriteBehindTest, ScatteredWritesFlyTogetherButThoseThatMeetDoNot) {
  with_file([&] {
    content.resize(1 << 20);
    must_write(0, "first");
    EXPECT_EQ(fsync(), Errno::ok);  // the size of the file is known from here
    for (int i = 0; i < 16; ++i) must_write(static_cast<std::uint64_t>(i) * 8192, "scattered");
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_GT(in_flight_max, 8);
    in_flight_max = 0;
    for (char c : {'a', 'b', 'c', 'd', 'e'}) {
      must_write(0, std::string(64, c));
      must_write(9000, "a write between keeps them from being joined");
    }
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(content.substr(0, 64), std::string(64, 'e'));
  });
}

TEST_F(WriteBehindTest, SmallWritesLeaveTogetherWhileOthersFly) {
  with_file([&] {
    content.resize(1 << 20);
    must_write(0, "first");
    EXPECT_EQ(fsync(), Errno::ok);  // the size of the file is known from here
    in_flight_max = writes = 0;
    for (int i = 0; i < 8; ++i) must_write(static_cast<std::uint64_t>(i) * 8192, "one of few");
    this_fiber::sleep_for(1ns);
    EXPECT_EQ(in_flight_max, 1) << "the others wait for company, or for the first to come back";
    must_write(100000, "enough");
    this_fiber::sleep_for(1ns);
    EXPECT_GE(in_flight_max, 8);
    this_fiber::sleep_for(10s);
    EXPECT_EQ(writes, 9) << "nobody has to ask for the rest";
  });
}

TEST_F(WriteBehindTest, AWriterWaitsWhenTheWindowIsFull) {
  with_file(
      [&] {
        const std::string block(256 << 10, 'b');
        const Nanos start = lane.now();
        for (int i = 0; i < 2; ++i) must_write(static_cast<std::uint64_t>(i) << 18, block);
        EXPECT_EQ(lane.now(), start);
        must_write(2 << 18, block);
        EXPECT_GT(lane.now(), start);
      },
      {{"cache-size", "512KB"}});
}

TEST_F(WriteBehindTest, SynchronousWritesWait) {
  with_file([&] {
    fd = FdPtr(new Fd(inode(7), O_WRONLY | O_DSYNC));
    must_write(0, "now");
    EXPECT_EQ(content, "now");
  });
}

TEST_F(WriteBehindTest, DirectWritesWaitWhenAskedTo) {
  with_file(
      [&] {
        fd = FdPtr(new Fd(inode(7), O_WRONLY | O_DIRECT));
        must_write(0, "now");
        EXPECT_EQ(content, "now");
      },
      {{"strict-O_DIRECT", "on"}});
}

TEST_F(WriteBehindTest, RetriesAnAppendOnlyIfItWasNotApplied) {
  with_file([&] {
    fd = FdPtr(new Fd(inode(7), O_WRONLY | O_APPEND));
    for (const bool is_applied : {false, true}) {
      content.clear();
      bool fails = true;
      child->on<Write>([&](Call&, Write& op) -> Result<Write::Reply> {
        if (is_applied || !fails) content += op.data.to_string();
        if (!std::exchange(fails, false)) return Write::Reply{.written = 4};
        return append_keys::with_verdict(op, fail(Errno::notconn), is_applied);
      });
      Call call;
      ASSERT_TRUE(send(call, Write{.fd = fd, .data = Payload(IoBuf::copy_of("line"))}));
      this_fiber::sleep_for(5s);
      EXPECT_EQ(send(call, Flush{.fd = fd}).has_value(), !is_applied);
      EXPECT_EQ(content, "line");
    }
  });
}

TEST_F(WriteBehindTest, AShortAppendFailsIfAnotherClientAppendsBeforeItsRemainder) {
  with_file([&] {
    fd = FdPtr(new Fd(inode(7), O_WRONLY | O_APPEND));
    for (const std::string foreign : {"", "other"}) {
      content = "old";
      child->on<Write>([&](Call&, Write& op) -> Result<Write::Reply> {
        if (op.data.size() == 2) content += foreign;
        Write::Reply reply{.written = 2};
        reply.prestat.size = content.size();
        content += op.data.to_string().substr(0, 2);
        reply.poststat.size = content.size();
        return reply;
      });
      ASSERT_TRUE(write(0, "line"));
      this_fiber::sleep_for(5s);
      EXPECT_EQ(fsync(), foreign.empty() ? Errno::ok : Errno::nospc);
      EXPECT_EQ(content, "oldli" + foreign + "ne");
    }
  });
}

TEST_F(WriteBehindTest, AppendsStayInOrder) {
  with_file([&] {
    fd = FdPtr(new Fd(inode(7), O_WRONLY | O_APPEND));
    for (std::uint64_t i = 0; i < 8; ++i) must_write(i * 2 % 16, "ab");
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(in_flight_max, 1);
  });
}

TEST_F(WriteBehindTest, AStreamMovesMegabytesPerRoundTrip) {
  with_file([&] {
    writes_in_turn = true;
    const std::string block(128 << 10, 'b');
    for (const char* pass : {"extends the file", "overwrites it"}) {
      writes = 0;
      for (std::uint64_t i = 0; i < 256; ++i) must_write(i * block.size(), block);
      EXPECT_EQ(fsync(), Errno::ok);
      EXPECT_LE(writes, 18) << pass;
    }
    EXPECT_EQ(content.size(), 32u << 20);
  });
}

TEST_F(WriteBehindTest, ManyFilesShareFourWindows) {
  with_file([&] {
    const std::string block(1 << 20, 'b');
    const Nanos start = lane.now();
    std::uint64_t acknowledged = 0;
    for (; lane.now() == start; ++acknowledged) {
      if (acknowledged % 8 == 0)
        fd = FdPtr(new Fd(inode(static_cast<std::uint8_t>(7 + acknowledged)), O_RDWR));
      must_write(acknowledged % 8 * block.size(), block);
    }
    EXPECT_EQ(acknowledged, 34u) << "the fifth file waits with its second write";
  });
}

TEST_F(WriteBehindTest, AnFsyncWaitsForDataWithWhichALaterWriteMerges) {
  with_file([&] {
    must_write(0, "in flight,");
    must_write(10, "waiting,");
    Nursery other_thread;
    other_thread.spawn([&] { must_write(18, "later"); });
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_TRUE(synced.starts_with("in flight,waiting,")) << synced;
    other_thread.join();
  });
}

TEST_F(WriteBehindTest, AppendsOfSeveralDescriptorsMergeAndEachLearnsOfALoss) {
  with_file([&] {
    const FdPtr fds[] = {FdPtr(new Fd(inode(7), O_WRONLY | O_APPEND)),
                         FdPtr(new Fd(inode(7), O_WRONLY | O_APPEND))};
    std::string expected;
    const auto append_lines = [&](int count) {
      for (int i = 0; i < count; ++i) {
        fd = fds[i % 2];
        Call call;
        Fstat ask{.fd = fd};
        ask.xdata.set_uint(append_keys::offset_only, 1);
        ASSERT_EQ(send(call, ask)->stat.size, expected.size());
        ASSERT_TRUE(write(expected.size(), std::to_string(i) + "\n"));
        expected += std::to_string(i) + "\n";
      }
    };
    append_lines(5000);
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(content, expected);
    EXPECT_EQ(writes, 2);

    append_lines(3);  // the first goes out alone, and the chunk of the others belongs to fds[1]
    while (writes == 2) this_fiber::sleep_for(1us);
    failure = Errno::nospc;
    fd = fds[1];
    EXPECT_EQ(flush(), Errno::nospc);
    fd = fds[0];
    EXPECT_EQ(flush(), Errno::nospc);
  });
}

TEST_F(WriteBehindTest, ASyncThroughAnotherDescriptorReportsDiscardedData) {
  with_file([&] {
    const FdPtr locked(new Fd(inode(8), O_RDWR)), other(new Fd(inode(7), O_RDWR));
    Call call;
    failure = Errno::nospc;
    ASSERT_TRUE(write(0, "lost"));
    ASSERT_TRUE(
        send(call, Lk{.fd = locked, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}}));
    EXPECT_FALSE(send(call, Fsync{.fd = other}));
    EXPECT_TRUE(send(call, Fsync{.fd = other}));
    EXPECT_EQ(fsync(), Errno::nospc);
  });
}

TEST_F(WriteBehindTest, WithoutTricklingAWriteIsHeldBackOnlyBriefly) {
  with_file(
      [&] {
        ASSERT_TRUE(write(0, "data"));
        this_fiber::sleep_for(1s);
        EXPECT_EQ(content, "data");
        EXPECT_EQ(fsync(), Errno::ok);
      },
      {{"trickling-writes", "off"}});
}

TEST_F(WriteBehindTest, AShortWriteGoesOn) {
  with_file([&] {
    short_write = 3;
    must_write(0, "0123456789");
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(content, "0123456789");
    EXPECT_EQ(writes, 4);
  });
}

TEST_F(WriteBehindTest, AFailedWriteFailsFsyncAndIsForgottenThen) {
  with_file([&] {
    failure = Errno::nospc;
    ASSERT_TRUE(write(0, "lost"));
    EXPECT_EQ(fsync(), Errno::nospc);
    failure = Errno::ok;
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_EQ(content, "");
  });
}

TEST_F(WriteBehindTest, AFailedWriteFailsLaterWritesAndTheClose) {
  with_file([&] {
    failure = Errno::nospc;
    ASSERT_TRUE(write(0, "lost"));
    this_fiber::sleep_for(10ms);
    auto later = write(100, "more");
    ASSERT_FALSE(later);
    EXPECT_EQ(later.error().code, Errno::nospc);
    EXPECT_EQ(flush(), Errno::nospc);
    EXPECT_EQ(flushes, 1);
    EXPECT_EQ(flush(), Errno::ok);
  });
}

TEST_F(WriteBehindTest, AFailedWriteIsTriedAgain) {
  with_file([&] {
    failure = Errno::notconn;
    ASSERT_TRUE(write(0, "kept"));
    this_fiber::sleep_for(500ms);
    failure = Errno::ok;
    this_fiber::sleep_for(2s);
    EXPECT_EQ(content, "kept");
    EXPECT_EQ(fsync(), Errno::ok);
    EXPECT_TRUE(write(4, "!"));
  });
}

TEST_F(WriteBehindTest, DataIsKeptAfterAFailedFsyncWhenAskedTo) {
  with_file(
      [&] {
        failure = Errno::nospc;
        ASSERT_TRUE(write(0, "kept"));
        EXPECT_EQ(fsync(), Errno::nospc);
        failure = Errno::ok;
        this_fiber::sleep_for(2s);
        EXPECT_EQ(fsync(), Errno::ok);
        EXPECT_EQ(synced, "kept");
      },
      {{"resync-failed-syncs-after-fsync", "on"}});
}

TEST_F(WriteBehindTest, NothingIsTruncatedOrReadOverAFailedWrite) {
  with_file([&] {
    failure = Errno::dquot;
    ASSERT_TRUE(write(0, "lost"));
    Call call;
    auto cut = send(call, Ftruncate{.fd = fd, .offset = 0});
    ASSERT_FALSE(cut);
    EXPECT_EQ(cut.error().code, Errno::dquot);
    auto data = send(call, Read{.fd = fd, .offset = 0, .size = 4});
    ASSERT_FALSE(data);
    EXPECT_EQ(fsync(), Errno::dquot);
  });
}

TEST_F(WriteBehindTest, ACloseIsAnsweredAtOnceAndALockAfterItWaits) {
  with_flush_behind([&] {
    must_write(0, "data");
    const Nanos start = lane.now();
    EXPECT_EQ(flush(), Errno::ok);
    EXPECT_EQ(lane.now(), start);
    EXPECT_EQ(flushes, 0);
    Call call;
    ASSERT_TRUE(send(call, Lk{.fd = fd, .cmd = LockCmd::setlk}));
    EXPECT_EQ(flushes, 1);
    EXPECT_EQ(content, "data");
  });
}

TEST_F(WriteBehindTest, ALockIsGivenBackAfterAllWrites) {
  with_file([&] {
    const FdPtr lock(new Fd(inode(8), O_RDWR));
    Call call;
    ASSERT_TRUE(send(call, Lk{.fd = lock, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
    must_write(0, "data");
    EXPECT_EQ(writes, 0);
    ASSERT_TRUE(
        send(call, Lk{.fd = lock, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}}));
    EXPECT_EQ(content, "data");
    // By closing, too, and not later: somebody may try it at once.
    must_write(0, "more");
    const int before = flushes;
    ASSERT_TRUE(send(call, Flush{.fd = lock}));
    EXPECT_EQ(flushes, before + 1);
    EXPECT_EQ(content, "more");
  });
}

TEST_F(WriteBehindTest, AFailedWriteIsNotRetriedAfterAnUnlock) {
  with_file([&] {
    const FdPtr lock(new Fd(inode(8), O_RDWR));
    Call call;
    for (const auto outage : {500ms, 10'000ms}) {
      ASSERT_TRUE(
          send(call, Lk{.fd = lock, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
      failure = Errno::nospc;
      ASSERT_TRUE(write(0, "late"));
      Nursery disk;
      disk.spawn([&] {
        this_fiber::sleep_for(outage);
        failure = Errno::ok;
      });
      EXPECT_TRUE(
          send(call, Lk{.fd = lock, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}}));
      content = "next";
      this_fiber::sleep_for(15s);
      EXPECT_EQ(content, "next");
      EXPECT_EQ(fsync(), outage < 1s ? Errno::ok : Errno::nospc);
    }
  });
}

TEST_F(WriteBehindTest, ACloseWaitsForTheDataAndKeepsNoState) {
  with_file([&] {
    must_write(0, "data");
    EXPECT_EQ(flush(), Errno::ok);
    EXPECT_EQ(flushes, 1);
    EXPECT_EQ(content, "data");
    EXPECT_EQ(fd->inode()->slots().get<Slot>(graph->top().index()), nullptr);
  });
}

TEST_F(WriteBehindTest, ACloseReturnsTheErrorOfAWriteThatIsStillUnderWay) {
  with_file([&] {
    failure = Errno::nospc;
    ASSERT_TRUE(write(0, "lost"));
    EXPECT_EQ(flush(), Errno::nospc);
  });
}

TEST_F(WriteBehindTest, TheWriterGetsAnErrorThatAnotherDescriptorMetFirst) {
  with_file([&] {
    const FdPtr other(new Fd(inode(7), O_RDWR));
    const auto lose_data = [&] {
      failure = Errno::nospc;
      ASSERT_TRUE(write(0, "lost"));
      Call call;
      EXPECT_FALSE(send(call, Flush{.fd = other}));
      failure = Errno::ok;
    };
    lose_data();
    EXPECT_EQ(flush(), Errno::nospc);
    lose_data();
    EXPECT_EQ(fsync(), Errno::nospc);
    lose_data();
    EXPECT_FALSE(write(4, "more"));
    EXPECT_TRUE(write(4, "more")) << "a program repeats the rest of a short write";
    EXPECT_EQ(flush(), Errno::nospc);
    EXPECT_EQ(flush(), Errno::ok);
  });
}

TEST_F(WriteBehindTest, TheCloseOfAChildProcessDoesNotConsumeAnError) {
  with_file([&] {
    failure = Errno::nospc;
    ASSERT_TRUE(write(0, "lost"));
    EXPECT_EQ(flush(43), Errno::nospc);
    EXPECT_EQ(flush(), Errno::nospc);
    EXPECT_EQ(flush(), Errno::ok);
  });
}

/// There may be a hundred thousand of them.
TEST_F(WriteBehindTest, AClosedFileTakesNoMemory) {
  with_flush_behind([&] {
    const auto is_remembered = [&] {
      return fd->inode()->slots().get<Slot>(graph->top().index()) != nullptr;
    };
    must_write(0, "data");
    EXPECT_EQ(flush(), Errno::ok);
    EXPECT_TRUE(is_remembered());
    this_fiber::sleep_for(10ms);
    EXPECT_FALSE(is_remembered());
    // A look that is under way when the last write ends may have seen the file before it.
    child->on<Lookup>([&](Call&, Lookup&) {
      const Iatt seen = stat();
      this_fiber::sleep_for(10ms);
      return Lookup::Reply{.stat = seen};
    });
    Nursery looker;
    looker.spawn([&] {
      Call call;
      const auto found = send(call, Lookup{.loc = Loc::of(graph->inodes().root(), "f")});
      ASSERT_TRUE(found);
      EXPECT_EQ(found->stat.size, 9u);
    });
    this_fiber::yield();
    must_write(4, " more");
    EXPECT_EQ(flush(), Errno::ok);
    looker.join();
  });
}

TEST_F(WriteBehindTest, TheEndOfTheGraphWaitsForWrites) {
  with_flush_behind([&] {
    must_write(0, "last words");
    EXPECT_EQ(flush(), Errno::ok);
    EXPECT_EQ(content, "");
  });
  EXPECT_EQ(content, "last words");
}

TEST_F(WriteBehindTest, CatchingUpWaitsForWritesOfClosedFiles) {
  with_flush_behind([&] {
    must_write(0, "last words");
    EXPECT_EQ(flush(), Errno::ok);
    EXPECT_EQ(content, "");
    graph->catch_up();
    EXPECT_EQ(content, "last words");
    EXPECT_EQ(flushes, 1);
  });
}

TEST_F(WriteBehindTest, AnXattrIsReadWithoutWaiting) {
  with_file([&] {
    must_write(0, "data");
    const Nanos start = lane.now();
    Call call;
    ASSERT_TRUE(send(call, Getxattr{.loc = Loc::of(inode(7)), .name_ = "security.capability"}));
    EXPECT_EQ(lane.now(), start);
  });
}

TEST_F(WriteBehindTest, NothingHappensWhenItPassesThrough) {
  with_file(
      [&] {
        must_write(0, "now");
        EXPECT_EQ(content, "now");
      },
      {{"pass-through", "on"}});
}

/// Whatever one program does in a row, it sees what it would see on a local file.
TEST_F(WriteBehindTest, OneProgramSeesALocalFile) {
  for (std::uint32_t seed = 1; seed <= 60; ++seed) {
    random.seed(seed);
    content.clear();
    const bool keeps_order = seed % 5 == 0;
    with_file(
        [&] {
          std::string model;
          const auto pick = [&](std::uint64_t below) { return random() % below; };
          for (int step = 0; step < 200; ++step) {
            const std::uint64_t offset = pick(3) == 0 ? model.size() : pick(20000);
            if (const auto action = pick(10); action < 6) {
              const std::string data(1 + pick(3000), static_cast<char>('a' + step % 26));
              ASSERT_TRUE(write(offset, data));
              if (model.size() < offset + data.size()) model.resize(offset + data.size());
              std::ranges::copy(data, model.begin() + static_cast<std::ptrdiff_t>(offset));
            } else if (action < 8) {
              const std::string expected =
                  offset < model.size() ? model.substr(offset, 5000) : std::string();
              ASSERT_EQ(read(offset, 5000), expected) << "seed " << seed << ", step " << step;
            } else if (action == 8) {
              ASSERT_EQ(size(), model.size()) << "seed " << seed << ", step " << step;
            } else {
              Call call;
              ASSERT_TRUE(send(call, Ftruncate{.fd = fd, .offset = offset}));
              model.resize(offset);
            }
          }
          ASSERT_EQ(fsync(), Errno::ok);
          ASSERT_EQ(content, model) << "seed " << seed;
        },
        {{"strict-write-ordering", keeps_order ? "on" : "off"}, {"aggregate-size", "16KB"}});
  }
}

}  // namespace
}  // namespace ashlar
