#include <fcntl.h>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using namespace time_flags;

class UtimeTest : public XlatorTest {
 public:
  /// The flags with which the fop reaches the child.
  template <class F>
  std::uint32_t flags(F op = {}) {
    Call call{.time_flags = 0xffff};
    child->on<F>([&](Call& seen, F&) -> Result<typename F::Reply> {
      stamped = seen.time;
      call.time_flags = seen.time_flags;
      return fail(Errno::io);
    });
    EXPECT_EQ(send(call, std::move(op)).error(), Errno::io);
    return call.time_flags;
  }
  /// The child finds this object; `has_times` tells whether it stores times.
  void find(bool has_times) {
    child->on<Lookup>([has_times](Call&, Lookup& op) -> Result<Lookup::Reply> {
      EXPECT_TRUE(op.xdata.contains(keys::mdata));
      Lookup::Reply reply{.stat = {.gfid = Gfid::reserved(9),
                                   .atime = {1, 2},
                                   .mtime = {3, 4},
                                   .ctime = {5, 6},
                                   .mode = S_IFREG | 0644}};
      if (has_times) reply.xdata.set_bytes(keys::mdata, std::string(57, '\1'));
      return reply;
    });
  }
  Result<Lookup::Reply> look() {
    Call call{.uid = 1000, .gid = 100, .groups = {100}, .pid = 77};
    return send(call, Lookup{.loc = Loc::of(inode(1, S_IFDIR), "a")});
  }

  FileTime stamped;
};

TEST_F(UtimeTest, FlagsTheTimesThatEachFopChanges) {
  with(built_module("features/utime"), {}, [&] {
    const std::uint32_t made = atime | ctime | mtime | parent_ctime | parent_mtime;
    EXPECT_EQ(flags<Create>(), made);
    EXPECT_EQ(flags<Mknod>(), made);
    EXPECT_EQ(flags<Mkdir>(), made);
    EXPECT_EQ(flags<Symlink>(), made);
    EXPECT_EQ(flags<Unlink>(), ctime | parent_ctime | parent_mtime);
    EXPECT_EQ(flags<Rmdir>(), ctime | parent_ctime | parent_mtime);
    EXPECT_EQ(flags<Link>(), ctime | parent_ctime | parent_mtime);
    EXPECT_EQ(flags<Rename>(), ctime | parent_ctime | parent_mtime);
    EXPECT_EQ(flags<Write>(), mtime | ctime);
    EXPECT_EQ(flags<Truncate>(), mtime | ctime);
    EXPECT_EQ(flags<Ftruncate>(), mtime | ctime);
    EXPECT_EQ(flags<Fallocate>(), mtime | ctime);
    EXPECT_EQ(flags<Zerofill>(), mtime | ctime);
    EXPECT_EQ(flags<Discard>(), mtime | ctime);
    EXPECT_EQ(flags<CopyFileRange>(), mtime | ctime);
    EXPECT_EQ(flags<Removexattr>(), ctime);
    EXPECT_EQ(flags<Fremovexattr>(), ctime);
    EXPECT_EQ(flags<Setxattr>(), ctime);
    EXPECT_EQ(flags<Fsetxattr>(), ctime);
    EXPECT_EQ(flags<Xattrop>(), 0u);
  });
}

TEST_F(UtimeTest, StampsAWriteLaterThanTheCtimeFromAFasterClock) {
  with(built_module("features/utime"), {}, [&] {
    const FdPtr fd = Fd::anonymous(inode(9), O_RDWR);
    const FileTime ahead{.sec = lane.wall_time().sec + 1};
    child->on<Fstat>([&](Call&, Fstat&) {
      return Fstat::Reply{.stat = {.gfid = fd->gfid(), .ctime = ahead, .mode = S_IFREG}};
    });
    Call call;
    ASSERT_TRUE(send(call, Fstat{.fd = fd}));
    flags(Write{.fd = fd});
    const FileTime first = stamped;
    EXPECT_GT(first, ahead);
    flags(Write{.fd = fd});
    EXPECT_GT(stamped, first);
    this_fiber::sleep_for(std::chrono::seconds(5));
    flags(Write{.fd = fd});
    EXPECT_EQ(stamped, lane.wall_time());
  });
}

TEST_F(UtimeTest, FlagsTheAccessTimeOnlyWhenAsked) {
  with(built_module("features/utime"), {}, [&] {
    EXPECT_EQ(flags<Read>(), 0u);
    EXPECT_FALSE(graph->top().reconfigure({{"noatime", "x"}}));
    ASSERT_TRUE(graph->top().reconfigure({{"noatime", "off"}}));
    EXPECT_EQ(flags<Read>(), atime);
    EXPECT_EQ(flags<Open>(), atime);
    EXPECT_EQ(flags<Opendir>(), atime);
  });
}

TEST_F(UtimeTest, StampsEveryFopWithTheClientsClock) {
  with(built_module("features/utime"), {}, [&] {
    flags<Stat>();
    EXPECT_EQ(stamped, lane.wall_time());
    this_fiber::sleep_for(std::chrono::seconds(2));
    flags<Write>();
    EXPECT_EQ(stamped, lane.wall_time());
  });
}

TEST_F(UtimeTest, FlagsSetattrByWhatItSets) {
  with(built_module("features/utime"), {}, [&] {
    EXPECT_EQ(flags(Setattr{.valid = 0}), ctime);
    EXPECT_EQ(flags(Setattr{.valid = setattr_valid::mode}), ctime);
    EXPECT_EQ(flags(Fsetattr{.valid = setattr_valid::uid | setattr_valid::mtime}), ctime);
    EXPECT_EQ(flags(Setattr{.valid = setattr_valid::mtime | setattr_valid::atime}), 0u);
    EXPECT_EQ(flags(Setattr{.valid = setattr_valid::size}), 0u);
  });
}

TEST_F(UtimeTest, TakesTheCallersNowForItsOwn) {
  with(built_module("features/utime"), {}, [&] {
    Setattr both{.stbuf = {.atime = {7, 1}, .mtime = {8, 2}},
                 .valid = setattr_valid::mtime | setattr_valid::mtime_now | setattr_valid::atime |
                          setattr_valid::atime_now};
    flags(both);
    EXPECT_EQ(stamped, (FileTime{8, 2}));
    flags(Fsetattr{.stbuf = {.atime = {7, 1}},
                   .valid = setattr_valid::atime | setattr_valid::atime_now});
    EXPECT_EQ(stamped, (FileTime{7, 1}));
  });
}

TEST_F(UtimeTest, StoresTheTimesOfAnObjectThatHasNone) {
  with(built_module("features/utime"), {}, [&] {
    find(false);
    int sets = 0;
    child->on<Setxattr>([&](Call& call, Setxattr& op) -> Result<XdataReply> {
      ++sets;
      EXPECT_EQ(call.pid, pids::set_utime);
      EXPECT_EQ(call.uid, 0u);
      EXPECT_EQ(call.gid, 0u);
      EXPECT_EQ(call.time_flags, 0u);
      EXPECT_EQ(op.loc.gfid(), Gfid::reserved(9));
      const auto* times = std::get_if<MdataIatt>(op.dict.find(keys::set_ctime_mdata));
      EXPECT_TRUE(times && *times == (MdataIatt{{1, 2}, {3, 4}, {5, 6}}));
      return XdataReply{};
    });
    EXPECT_TRUE(look());
    EXPECT_EQ(sets, 1);
  });
}

TEST_F(UtimeTest, StoresNothingForAnObjectThatHasTimes) {
  with(built_module("features/utime"), {}, [&] {
    find(true);
    EXPECT_TRUE(look());
    EXPECT_EQ(child->seen, std::vector<std::string>{"lookup"});
  });
}

TEST_F(UtimeTest, AnswersTheLookupEvenIfTheTimesCannotBeStored) {
  with(built_module("features/utime"), {}, [&] {
    find(false);  // and no script for setxattr: it fails
    EXPECT_TRUE(look());
    EXPECT_EQ(child->seen, (std::vector<std::string>{"lookup", "setxattr"}));
  });
}

TEST_F(UtimeTest, PassesAFailedLookupUp) {
  with(built_module("features/utime"), {}, [&] {
    child->on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> { return fail(Errno::noent); });
    EXPECT_EQ(look().error(), Errno::noent);
    EXPECT_EQ(child->seen, std::vector<std::string>{"lookup"});
  });
}

}  // namespace
}  // namespace ashlar
