#include <fcntl.h>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

const Iatt empty_file{.gfid = Gfid::reserved(9), .size = 0, .nlink = 1, .mode = S_IFREG | 0644};

class ArbiterTest : public XlatorTest {
 public:
  void with_arbiter(std::function<void()> body) {
    with(built_module("features/arbiter"), {}, [&] {
      child->on<Fstat>([](Call&, Fstat&) { return Fstat::Reply{.stat = empty_file}; });
      child->on<Stat>([](Call&, Stat&) { return Stat::Reply{.stat = empty_file}; });
      body();
    });
  }
  FdPtr fd() { return FdPtr(new Fd(inode(9), O_RDWR)); }
  static Payload bytes(std::string_view text) { return Payload(IoBuf::copy_of(text)); }
  template <class F>
  void expect_acknowledged(F op) {
    Call call;
    const auto reply = send(call, std::move(op));
    ASSERT_TRUE(reply) << F::name;
    EXPECT_EQ(reply->prestat, empty_file) << F::name;
    EXPECT_EQ(reply->poststat, empty_file) << F::name;
  }
  template <class F>
  void expect_nosys_from_here(F op) {
    Call call;
    const std::size_t before = child->seen.size();
    EXPECT_EQ(send(call, std::move(op)).error().code, Errno::nosys) << F::name;
    EXPECT_EQ(child->seen.size(), before) << F::name;
  }
};

TEST_F(ArbiterTest, AcknowledgesChangesOfDataWithoutMakingThem) {
  with_arbiter([&] {
    expect_acknowledged(Truncate{.loc = Loc::of(inode(9)), .offset = 100});
    expect_acknowledged(Ftruncate{.fd = fd(), .offset = 100});
    expect_acknowledged(Fallocate{.fd = fd(), .size = 100});
    expect_acknowledged(Discard{.fd = fd(), .size = 100});
    expect_acknowledged(Zerofill{.fd = fd(), .size = 100});
    EXPECT_EQ(child->seen, (std::vector<std::string>{"stat", "fstat", "fstat", "fstat", "fstat"}));
  });
}

TEST_F(ArbiterTest, CountsEveryByteOfAWriteAsWritten) {
  with_arbiter([&] {
    Call call;
    const auto reply =
        send(call, Write{.fd = fd(), .offset = 7, .data = bytes("seventeen letters")});
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->written, 17u);
    EXPECT_EQ(reply->poststat, empty_file);
    EXPECT_TRUE(reply->xdata.empty());
    EXPECT_EQ(child->seen, std::vector<std::string>{"fstat"});
  });
}

TEST_F(ArbiterTest, AnswersWhatReplicateAsksWithAWrite) {
  with_arbiter([&] {
    Call call;
    Write write{.fd = fd(), .data = bytes("x")};
    const FdPtr other = fd();
    write.xdata.set_uint(keys::write_is_append, 4);
    write.xdata.set_uint(keys::open_active_fd_count, 4);
    const auto reply = send(call, write);
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->xdata.get_int(keys::write_is_append), 1);
    EXPECT_EQ(reply->xdata.get_int(keys::open_active_fd_count), 2);
    EXPECT_FALSE(reply->xdata.contains(keys::open_fd_count));
  });
}

TEST_F(ArbiterTest, AcknowledgesACopyWithoutMakingIt) {
  with_arbiter([&] {
    Call call;
    const auto reply = send(call, CopyFileRange{.from = fd(), .to = fd(), .size = 10});
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->copied, 10u);
    EXPECT_EQ(child->seen, (std::vector<std::string>{"fstat", "fstat"}));
  });
}

TEST_F(ArbiterTest, HasNoDataToRead) {
  with_arbiter([&] {
    expect_nosys_from_here(Read{.fd = fd(), .size = 10});
    expect_nosys_from_here(Seek{.fd = fd()});
    expect_nosys_from_here(Rchecksum{.fd = fd(), .len = 10});
  });
}

TEST_F(ArbiterTest, PassesMarksLocksNamesAndAttributes) {
  with_arbiter([&] {
    Call call;
    (void)send(call, Fxattrop{.fd = fd()});
    (void)send(call, Inodelk{.loc = Loc::of(inode(9))});
    (void)send(call, Create{.loc = Loc::of(inode(1, S_IFDIR), "f")});
    (void)send(call, Setattr{.loc = Loc::of(inode(9))});
    (void)send(call, Fsync{.fd = fd()});
    EXPECT_EQ(child->seen,
              (std::vector<std::string>{"fxattrop", "inodelk", "create", "setattr", "fsync"}));
  });
}

TEST_F(ArbiterTest, MakesAFileOfAPutButKeepsItEmpty) {
  with_arbiter([&] {
    std::size_t size = 1;
    child->on<Put>([&](Call&, Put& op) {
      size = op.data.size();
      return Put::Reply{};
    });
    Call call;
    EXPECT_TRUE(send(call, Put{.loc = Loc::of(inode(1, S_IFDIR), "f"), .data = bytes("data")}));
    EXPECT_EQ(size, 0u);
  });
}

TEST_F(ArbiterTest, HandsUpThatTheFileIsGone) {
  with_arbiter([&] {
    child->on<Fstat>(
        [](Call&, Fstat&) -> Result<Fstat::Reply> { return fail(Errno::stale, "child"); });
    Call call;
    EXPECT_EQ(send(call, Write{.fd = fd(), .data = bytes("x")}).error().code, Errno::stale);
  });
}

}  // namespace
}  // namespace ashlar
