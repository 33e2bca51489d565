// Tests of performance/sequential-read over a child that takes one round trip for each read.
#include <fcntl.h>

#include <chrono>
#include <functional>
#include <random>
#include <string>
#include <vector>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t call_bytes = 128 << 10;

class SequentialReadTest : public XlatorTest {
 public:
  void with_file(const std::function<void()>& body, int flags = O_RDWR) {
    with(built_module("performance/sequential-read"), {}, [&] {
      child->on<Read>([this](Call&, Read& op) -> Result<Read::Reply> {
        const Payload data = Payload(content).slice(op.offset, op.size);
        const Iatt seen = stat();
        bytes_sent += data.size();
        this_fiber::sleep_for(round_trip);
        if (op.offset <= bad_offset && bad_offset < op.offset + op.size) return fail(Errno::io);
        return Read::Reply{.data = data, .stat = seen};
      });
      child->on<Fstat>([this](Call&, Fstat&) { return Fstat::Reply{.stat = stat()}; });
      child->on<Lookup>([this](Call&, Lookup&) { return Lookup::Reply{.stat = stat()}; });
      fd = FdPtr(new Fd(inode(7), flags));
      position = bytes_sent = 0;
      body();
      fd = {};
    });
  }
  static IoBuf numbers(std::size_t bytes, unsigned first) {
    std::string text;
    while (text.size() < bytes) text += std::to_string(first++) + std::string(1000, '.');
    return IoBuf::copy_of(std::string_view(text).substr(0, bytes));
  }
  Iatt stat() const {
    Iatt iatt;
    iatt.gfid = Gfid::reserved(7);
    iatt.size = content.size();
    iatt.ctime.sec = ctime_s;
    return iatt;
  }
  /// Reads on from `position`, and returns whether that gave the current content.
  bool read(std::uint32_t size = call_bytes) {
    const auto reply = send(call, Read{.fd = fd, .offset = position, .size = size});
    const std::string_view expected = content.text().substr(position, size);
    position += expected.size();
    return reply && reply->data.to_string() == expected;
  }

  Call call;
  FdPtr fd;
  IoBuf content = numbers((32 << 20) + 77, 0);
  std::int64_t ctime_s = 1;
  Nanos round_trip = 10ms;
  std::uint64_t position = 0, bytes_sent = 0, bad_offset = ~std::uint64_t{0};
};

TEST_F(SequentialReadTest, AReaderGetsMegabytesPerRoundTripAndNothingTwice) {
  for (const std::uint32_t size : {call_bytes, 5000u}) {
    with_file([&] {
      const Nanos start = lane.now();
      while (position < content.size()) {
        ASSERT_TRUE(read(size)) << position;
        ASSERT_TRUE(send(call, Fstat{.fd = fd}));
      }
      EXPECT_LE((lane.now() - start) / round_trip, 20);
      EXPECT_LE(bytes_sent, content.size() + size);
    });
  }
}

TEST_F(SequentialReadTest, DirectReadsAndFastBricksGetNoReadAhead) {
  const auto read_some = [&] {
    for (int i = 0; i < 8; ++i) EXPECT_TRUE(read());
    EXPECT_EQ(bytes_sent, position);
  };
  with_file(read_some, O_RDONLY | O_DIRECT);
  round_trip = 50us;
  with_file(read_some);
}

TEST_F(SequentialReadTest, ShortRunsAtRandomOffsetsWasteLittle) {
  with_file([&] {
    std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): to be repeatable
    for (int run = 0; run < 100; ++run) {
      position = random() % (30 << 20);
      ASSERT_TRUE(read() && read());
    }
    EXPECT_LE(bytes_sent, std::uint64_t{call_bytes} * 200 * 5 / 4);
  });
}

TEST_F(SequentialReadTest, NoOldDataIsReturnedOnceTheClientCouldKnowOfAChange) {
  const std::vector<std::function<void()>> causes = {
      [&] { (void)send(call, Open{.loc = Loc::of(inode(7))}); },
      [&] { (void)send(call, Write{.fd = FdPtr(new Fd(inode(7), O_WRONLY))}); },
      [&] { (void)send(call, Truncate{.loc = Loc::of(inode(7))}); },
      [&] { (void)send(call, Lk{.fd = FdPtr(new Fd(inode(8), O_RDWR))}); },
      [&] { ++ctime_s, (void)send(call, Fstat{.fd = fd}); },
      [&] { ++ctime_s, (void)send(call, Lookup{.loc = Loc::of(inode(1, S_IFDIR), "name")}); },
      [&] { child->say(CacheInvalidation{.gfid = Gfid::reserved(7)}); },
      [&] { this_fiber::sleep_for(1001ms); },
  };
  for (unsigned i = 0; i < causes.size(); ++i) {
    content = numbers(4 << 20, 0);
    with_file([&] {
      ASSERT_TRUE(read() && read() && read());
      this_fiber::sleep_for(round_trip);
      content = numbers(4 << 20, 1);
      ASSERT_FALSE(read()) << "the test needs data that was read ahead";
      causes[i]();
      EXPECT_TRUE(read()) << "cause " << i;
    });
  }
}

TEST_F(SequentialReadTest, ErrorsAndTheEndOfTheFileComeFromTheBricks) {
  content = numbers(3 << 20, 0);
  bad_offset = 2 << 20;
  with_file([&] {
    while (position < bad_offset) ASSERT_TRUE(read());
    EXPECT_FALSE(read());
    while (position < content.size()) ASSERT_TRUE(read());
    content = numbers(4 << 20, 0);
    EXPECT_TRUE(read());
  });
}

}  // namespace
}  // namespace ashlar
