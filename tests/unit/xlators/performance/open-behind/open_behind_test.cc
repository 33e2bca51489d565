#include <fcntl.h>

#include "protocol/keys.h"
#include "tests/unit/xlators/xlator_test.h"

extern "C" const ashlar::XlatorModule ashlar_xlator;

namespace ashlar {
namespace {

using Names = std::vector<std::string>;

class OpenBehindTest : public XlatorTest {
 public:
  void with_script(OptionMap options, std::function<void()> body) {
    options.emplace("lazy-open", "on");
    with(ashlar_xlator, options, [&] {
      child->on<Open>([this](Call& asking, Open& op) -> Result<Open::Reply> {
        opener = asking;
        if (hold) opening.wait();
        if (refuse != Errno::ok) return fail(refuse);
        return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags, asking.pid))};
      });
      child->on<Read>([this](Call&, Read& op) -> Result<Read::Reply> {
        used.push_back(op.fd);
        return Read::Reply{.data = Payload(IoBuf::copy_of("data"))};
      });
      child->on<Flush>([this](Call&, Flush& op) -> Result<Flush::Reply> {
        used.push_back(op.fd);
        return Flush::Reply{};
      });
      child->on<Stat>([](Call&, Stat&) -> Result<StatReply> { return StatReply{}; });
      child->on<Fstat>([](Call&, Fstat&) -> Result<StatReply> { return StatReply{}; });
      child->on<Seek>([](Call&, Seek&) -> Result<Seek::Reply> { return Seek::Reply{}; });
      child->on<Unlink>([](Call&, Unlink&) -> Result<ParentReply> { return ParentReply{}; });
      child->on<Rename>([](Call&, Rename&) -> Result<Rename::Reply> { return Rename::Reply{}; });
      child->on<Setattr>([](Call&, Setattr&) -> Result<PrePostReply> { return PrePostReply{}; });
      body();
      used.clear();
    });
  }
  FdPtr open(std::uint8_t number, int flags = O_RDONLY) {
    Open op{.loc = Loc::of(inode(number)), .flags = flags};
    if (has_content) op.xdata.set_uint(open_keys::content_is_here, 1);
    auto reply = send(call, std::move(op));
    EXPECT_TRUE(reply) << describe(reply.error());
    return reply ? reply->fd : FdPtr();
  }
  Result<Read::Reply> read(const FdPtr& fd) { return send(call, Read{.fd = fd, .size = 10}); }
  /// Leaves the open that the read has started under way.
  void abandon_read(const FdPtr& fd) {
    hold = true;
    Nursery reader;
    reader.spawn([&] { EXPECT_FALSE(read(fd)); });
    this_fiber::sleep_for(Nanos(10));
    reader.close();
  }

  Call call{.uid = 7, .pid = 4711};
  Call opener;
  bool has_content = true;  ///< quick-read has the file's.
  bool hold = false;
  Errno refuse = Errno::ok;
  Condition opening;
  std::vector<FdPtr> used;
};

TEST_F(OpenBehindTest, AnUnusedFileIsNeverOpened) {
  with_script({}, [&] {
    FdPtr fd = open(9);
    ASSERT_TRUE(fd);
    EXPECT_EQ(fd->flags(), O_RDONLY);
    EXPECT_EQ(fd->inode(), inode(9));
    EXPECT_TRUE(send(call, Flush{.fd = fd}));
    fd = {};
    EXPECT_TRUE(child->seen.empty());
    EXPECT_EQ(inode(9)->open_fds(), 0u);
  });
}

TEST_F(OpenBehindTest, TheFirstReadOpensAsTheOpener) {
  with_script({}, [&] {
    FdPtr fd = open(9);
    Call other{.uid = 8, .pid = 1};
    EXPECT_TRUE(send(other, Read{.fd = fd, .size = 10}));
    EXPECT_EQ(opener.uid, 7u);
    EXPECT_EQ(opener.pid, 4711);
    EXPECT_TRUE(read(fd));
    EXPECT_TRUE(send(call, Flush{.fd = fd}));
    EXPECT_EQ(child->seen, (Names{"open", "read", "read", "flush"}));
    EXPECT_NE(used[0], fd);
    EXPECT_EQ(used[1], used[0]);
    EXPECT_EQ(used[2], used[0]);
    used.clear();
    fd = {};
    EXPECT_EQ(inode(9)->open_fds(), 0u) << "the fd below went with the one above";
  });
}

TEST_F(OpenBehindTest, AFopKeepsTheFdThatItWasGiven) {
  with_script({}, [&] {
    const FdPtr fd = open(9);
    Read op{.fd = fd, .size = 10};
    EXPECT_TRUE(graph->top().fop(call, op));
    EXPECT_EQ(op.fd, fd);
  });
}

TEST_F(OpenBehindTest, WritersAndSpecialOpensGoThrough) {
  with_script({}, [&] {
    for (int flags : {O_WRONLY, O_RDWR, O_RDONLY | O_TRUNC, O_RDONLY | O_DIRECT}) {
      child->seen.clear();
      open(9, flags);
      EXPECT_EQ(child->seen, Names{"open"}) << flags;
    }
    refuse = Errno::rofs;
    auto refused = send(call, Open{.loc = Loc::of(inode(9)), .flags = O_WRONLY});
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error(), Errno::rofs);
  });
}

TEST_F(OpenBehindTest, AFileWhoseContentNobodyHasIsOpenedAtOnce) {
  with_script({}, [&] {
    has_content = false;
    open(9);
    EXPECT_EQ(child->seen, Names{"open"});
  });
}

TEST_F(OpenBehindTest, PassThroughOpensAtOnce) {
  with_script({{"pass-through", "on"}}, [&] {
    open(9);
    EXPECT_EQ(child->seen, Names{"open"});
  });
}

TEST_F(OpenBehindTest, WhatIsOpenedLateStaysUsableInPassThrough) {
  with_script({}, [&] {
    const FdPtr fd = open(9);
    ASSERT_TRUE(graph->top().reconfigure({{"pass-through", "on"}}));
    EXPECT_TRUE(read(fd));
    EXPECT_EQ(child->seen, (Names{"open", "read"}));
  });
}

TEST_F(OpenBehindTest, ThoseWhoNeedItAtOnceShareOneOpen) {
  with_script({}, [&] {
    hold = true;
    const FdPtr fd = open(9);
    Nursery readers;
    int succeeded = 0;
    for (int i = 0; i < 3; ++i) readers.spawn([&] { succeeded += read(fd).has_value(); });
    Fiber& impatient = readers.spawn([&] {
      auto reply = read(fd);
      ASSERT_FALSE(reply);
      EXPECT_EQ(reply.error(), Errno::canceled);
    });
    this_fiber::sleep_for(Nanos(10));
    impatient.request_cancel();
    this_fiber::sleep_for(Nanos(10));
    hold = false;
    opening.notify_all();
    readers.join();
    EXPECT_EQ(succeeded, 3);
    EXPECT_EQ(child->seen, (Names{"open", "read", "read", "read"}));
  });
}

TEST_F(OpenBehindTest, AFailedOpenFailsTheFopAndIsTriedAgain) {
  with_script({}, [&] {
    const FdPtr fd = open(9);
    refuse = Errno::acces;
    for (int i = 0; i < 2; ++i) {
      auto reply = read(fd);
      ASSERT_FALSE(reply);
      EXPECT_EQ(reply.error(), Errno::acces);
    }
    refuse = Errno::ok;
    EXPECT_TRUE(read(fd));
    EXPECT_EQ(child->seen, (Names{"open", "open", "open", "read"}));
  });
}

TEST_F(OpenBehindTest, NoOpenIsDeferredByDefault) {
  with(ashlar_xlator, {}, [&] {
    child->on<Open>([](Call&, Open& op) -> Result<Open::Reply> {
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags))};
    });
    EXPECT_TRUE(open(9));
    EXPECT_EQ(child->seen, Names{"open"});
  });
}

TEST_F(OpenBehindTest, ClosingWhileTheOpenIsUnderWayClosesBelow) {
  with_script({}, [&] {
    FdPtr fd = open(9);
    abandon_read(fd);
    EXPECT_EQ(child->seen, Names{"open"});
    fd = {};
    hold = false;
    opening.notify_all();
    this_fiber::sleep_for(Nanos(10));
    EXPECT_EQ(inode(9)->open_fds(), 0u);
  });
}

TEST_F(OpenBehindTest, StopsWhileAnOpenIsUnderWay) {
  with_script({}, [&] {
    abandon_read(open(9));
    EXPECT_EQ(child->seen, Names{"open"});
  });
}

TEST_F(OpenBehindTest, RemovalsWaitUntilEveryOpenIsDone) {
  with_script({}, [&] {
    const FdPtr first = open(8), second = open(9);
    EXPECT_TRUE(send(call, Unlink{.loc = Loc::of(inode(1, S_IFDIR), "a")}));
    EXPECT_EQ(child->seen, (Names{"open", "open", "unlink"}));
    child->seen.clear();
    EXPECT_TRUE(read(first));
    EXPECT_TRUE(read(second));
    EXPECT_EQ(child->seen, (Names{"read", "read"}));
    const FdPtr third = open(10);
    child->seen.clear();
    EXPECT_TRUE(send(call, Rename{.from = Loc::of(inode(1, S_IFDIR), "a"),
                                  .to = Loc::of(inode(1, S_IFDIR), "b")}));
    EXPECT_EQ(child->seen, (Names{"open", "rename"}));
  });
}

TEST_F(OpenBehindTest, RemovalsOfAKnownInodeOpenOnlyThat) {
  with_script({}, [&] {
    const FdPtr first = open(8), second = open(9);
    EXPECT_TRUE(send(call, Unlink{.loc = Loc::of(inode(1, S_IFDIR), "a", inode(9))}));
    EXPECT_EQ(child->seen, (Names{"open", "unlink"}));
    EXPECT_EQ(first->inode()->open_fds(), 1u);
    EXPECT_EQ(second->inode()->open_fds(), 2u);
  });
}

TEST_F(OpenBehindTest, ChangesOfRightsWaitForTheOpensOfTheirInode) {
  with_script({}, [&] {
    const FdPtr first = open(8), second = open(9);
    EXPECT_TRUE(send(call, Setattr{.loc = Loc::of(inode(8)), .valid = setattr_valid::mode}));
    EXPECT_EQ(child->seen, (Names{"open", "setattr"}));
    EXPECT_EQ(first->inode()->open_fds(), 2u);
  });
}

TEST_F(OpenBehindTest, ARemovalSucceedsThoughAnOpenFails) {
  with_script({}, [&] {
    const FdPtr fd = open(8);
    refuse = Errno::notconn;
    EXPECT_TRUE(send(call, Unlink{.loc = Loc::of(inode(1, S_IFDIR), "a")}));
    EXPECT_EQ(child->seen, (Names{"open", "unlink"}));
  });
}

TEST_F(OpenBehindTest, OpensDuringARemovalGoThrough) {
  with_script({}, [&] {
    Condition go;
    child->on<Unlink>([&](Call&, Unlink&) -> Result<ParentReply> {
      go.wait();
      return ParentReply{};
    });
    child->on<Setattr>([&](Call&, Setattr&) -> Result<PrePostReply> {
      go.wait();
      return PrePostReply{};
    });
    Nursery others;
    others.spawn([&] {
      Call other;
      EXPECT_TRUE(send(other, Unlink{.loc = Loc::of(inode(1, S_IFDIR), "a")}));
    });
    this_fiber::sleep_for(Nanos(10));
    open(9);
    EXPECT_EQ(child->seen, (Names{"unlink", "open"}));
    go.notify_all();
    others.join();
    others.spawn([&] {
      Call other;
      EXPECT_TRUE(send(other, Setattr{.loc = Loc::of(inode(9))}));
    });
    this_fiber::sleep_for(Nanos(10));
    child->seen.clear();
    open(9);
    EXPECT_EQ(child->seen, Names{"open"});
    open(8);
    EXPECT_EQ(child->seen, Names{"open"}) << "another inode is not concerned";
    go.notify_all();
    others.join();
    child->seen.clear();
    open(9);
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(OpenBehindTest, OpensBesideARealOneGoThrough) {
  with_script({}, [&] {
    FdPtr first = open(9);
    const FdPtr second = open(9);
    EXPECT_TRUE(child->seen.empty());
    EXPECT_TRUE(read(first));
    child->seen.clear();
    open(9);
    EXPECT_EQ(child->seen, Names{"open"}) << "the file may be unlinked, and live by the first fd";
    first = {};
    used.clear();
    child->seen.clear();
    open(9);
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(OpenBehindTest, AnFstatAsksTheFileUntilItIsOpen) {
  with_script({}, [&] {
    const FdPtr fd = open(9);
    EXPECT_TRUE(send(call, Fstat{.fd = fd}));
    EXPECT_EQ(child->seen, Names{"stat"});
    child->on<Stat>([](Call&, Stat&) -> Result<StatReply> { return fail(Errno::stale); });
    EXPECT_TRUE(send(call, Fstat{.fd = fd}));
    EXPECT_TRUE(send(call, Fstat{.fd = fd}));
    EXPECT_EQ(child->seen, (Names{"stat", "stat", "open", "fstat", "fstat"}));
  });
}

TEST_F(OpenBehindTest, ReadsGoOutOnAnAnonymousFdWhenBothOptionsAllowIt) {
  with_script({{"use-anonymous-fd", "on"}, {"read-after-open", "off"}}, [&] {
    const FdPtr fd = open(9);
    EXPECT_TRUE(read(fd));
    EXPECT_TRUE(used[0]->is_anonymous());
    EXPECT_TRUE(send(call, Seek{.fd = fd}));
    EXPECT_EQ(child->seen, (Names{"read", "seek"}));
    ASSERT_TRUE(graph->top().reconfigure({{"use-anonymous-fd", "on"}}));
    EXPECT_TRUE(read(fd));
    EXPECT_EQ(child->seen, (Names{"read", "seek", "open", "read"}));
  });
}

TEST_F(OpenBehindTest, CopyOpensItsSource) {
  with_script({}, [&] {
    const FdPtr from = open(9), to = open(8, O_RDWR);
    child->on<CopyFileRange>([&](Call&, CopyFileRange& op) -> Result<CopyFileRange::Reply> {
      EXPECT_NE(op.from, from);
      EXPECT_EQ(op.to, to);
      return CopyFileRange::Reply{};
    });
    EXPECT_TRUE(send(call, CopyFileRange{.from = from, .to = to}));
    EXPECT_EQ(child->seen, (Names{"open", "open", "copy_file_range"}));
  });
}

TEST_F(OpenBehindTest, FdsMayOutliveTheGraphsSlots) {
  with_script({}, [&] {
    FdPtr fd = open(9);
    graph->inodes().drop_slots();
    fd = {};
    EXPECT_TRUE(child->seen.empty());
  });
}

}  // namespace
}  // namespace ashlar
