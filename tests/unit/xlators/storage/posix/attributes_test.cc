#include "protocol/keys.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/metadata/mdata.h"

namespace ashlar::posix {
namespace {

using namespace std::chrono_literals;

class PosixTimesTest : public PosixTest {
 public:
  static constexpr std::uint32_t all_flags = 0x3f;
  void stamp(std::uint32_t flags, std::int64_t sec) {
    call.time_flags = flags;
    call.time = {sec, 7};
  }
  std::optional<Mdata> on_backend(const std::string& name) {
    return Mdata::decode(xattr(path(name), "trusted.glusterfs.mdata"));
  }
};

TEST_F(PosixTest, SetattrChangesOwnerModeAndTimes) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    Setattr op{.loc = Loc::of(inode)};
    op.valid = setattr_valid::mode | setattr_valid::uid | setattr_valid::gid |
               setattr_valid::atime | setattr_valid::mtime;
    op.stbuf.mode = 04711;
    op.stbuf.uid = 12;
    op.stbuf.gid = 13;
    op.stbuf.atime = {100, 1};
    op.stbuf.mtime = {200, 2};
    const Setattr::Reply reply = must(op);
    EXPECT_EQ(reply.prestat.mode & 07777u, 0644u);
    EXPECT_EQ(reply.poststat.mode & 07777u, 04711u);
    EXPECT_EQ(reply.poststat.uid, 12u);
    EXPECT_EQ(reply.poststat.gid, 13u);
    EXPECT_EQ(reply.poststat.atime, (FileTime{100, 1}));
    EXPECT_EQ(reply.poststat.mtime, (FileTime{200, 2}));
    Fsetattr by_fd{.fd = must(Open{.loc = Loc::of(inode), .flags = O_RDONLY}).fd};
    by_fd.valid = setattr_valid::mode;
    by_fd.stbuf.mode = 0600;
    EXPECT_EQ(must(by_fd).poststat.mode & 07777u, 0600u);
  });
}

TEST_F(PosixTest, SetattrFromAnotherModeChangesNothing) {
  serve([&] {
    Setattr op{.loc = Loc::of(create(root(), "f")->inode()), .valid = setattr_valid::mode};
    op.stbuf.mode = 0600;
    op.xdata.set_uint(setattr_keys::only_from_mode, 0640);
    const Setattr::Reply refused = must(op);
    EXPECT_EQ(refused.prestat.mode & 07777u, 0644u);
    EXPECT_EQ(refused.prestat, refused.poststat);
    EXPECT_EQ(stat_of(path("f")).st_mode & 07777u, 0644u);
    op.xdata.set_uint(setattr_keys::only_from_mode, 0644);
    EXPECT_EQ(must(op).poststat.mode & 07777u, 0600u);
  });
}

TEST_F(PosixTest, SetattrCanSpareALinktoFile) {
  serve([&] {
    Setattr op{.loc = Loc::of(create(root(), "f")->inode()), .valid = setattr_valid::mode};
    op.stbuf.mode = S_ISVTX;
    op.xdata.set_uint(setattr_keys::no_linkto, 1);
    EXPECT_EQ(must(op).poststat.mode & 07777u, 01000u);
    op.stbuf.mode = 0600;
    EXPECT_EQ(must(op).poststat.mode & 07777u, 01000u);
    EXPECT_EQ(stat_of(path("f")).st_mode & 07777u, 01000u);
  });
}

TEST_F(PosixTest, AnApplicationCannotChangeTheModeOfARetiredSource) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const auto chmod = [&](std::uint32_t mode) {
      const Fsetattr op{.fd = fd, .stbuf = {.mode = mode}, .valid = setattr_valid::mode};
      return must(op).poststat.mode & 07777u;
    };
    EXPECT_EQ(chmod(S_ISVTX), 01000u);
    EXPECT_EQ(chmod(0600), 0600u) << "without the xattr it is an ordinary file";
    EXPECT_EQ(chmod(S_ISVTX), 01000u);
    Fsetxattr retire{.fd = fd};
    retire.dict.set_text(keys::dht_linkto, "elsewhere");
    must(retire);
    EXPECT_EQ(chmod(0600), 01000u);
    Fxattrop count{.fd = fd};
    count.xdata.set_int(keys::iatt_in_xattr, 1);
    const Fxattrop::Reply counted = must(count);
    ASSERT_NE(counted.xdata.get_iatt(keys::iatt_in_xattr), nullptr);
    EXPECT_EQ(counted.xdata.get_iatt(keys::iatt_in_xattr)->mode & 07777u, 01000u);
    call.pid = pids::rebalance;
    EXPECT_EQ(chmod(0600), 0600u) << "a migrator may roll the source back";
  });
}

TEST_F(PosixTest, SetattrOfALinkLeavesItsTargetAlone) {
  serve([&] {
    create(root(), "target");
    const InodePtr link = inode_of(must(Symlink{.loc = Loc::of(root(), "l"),
                                                .linkname = path("target"),
                                                .xdata = with_gfid(fresh())})
                                       .stat);
    Setattr op{.loc = Loc::of(link), .valid = setattr_valid::mode | setattr_valid::uid};
    op.stbuf.mode = 0777;
    op.stbuf.uid = 55;
    EXPECT_EQ(must(op).poststat.uid, 55u);
    EXPECT_EQ(stat_of(path("target")).st_mode & 07777u, 0644u);
    EXPECT_EQ(stat_of(path("target")).st_uid, 0u);
  });
}

TEST_F(PosixTest, StatfsDividesByTheBricksThatShareIt) {
  options["shared-brick-count"] = "2";
  options["reserve"] = "0";
  serve([&] {
    struct statvfs st;
    ASSERT_EQ(::statvfs(brick.c_str(), &st), 0);
    const Statvfs reply = must(Statfs{.loc = Loc::of(root())}).statfs;
    EXPECT_EQ(reply.blocks, st.f_blocks / 2);
    EXPECT_EQ(reply.bsize, st.f_bsize);
  });
}

TEST_F(PosixTest, AccessAsksTheBackend) {
  serve([&] {
    const InodePtr inode = create(root(), "f", 0600)->inode();
    EXPECT_EQ(error_of(Access{.loc = Loc::of(inode), .mask = R_OK | W_OK}), Errno::ok);
    EXPECT_EQ(error_of(Access{.loc = Loc::of(inode), .mask = X_OK}), Errno::acces);
    EXPECT_EQ(error_of(Access{.loc = Loc::of(root()), .mask = R_OK}), Errno::ok);
    EXPECT_EQ(error_of(Readlink{.loc = Loc::of(inode)}), Errno::inval);
  });
}

TEST_F(PosixTimesTest, NewObjectsCarryTheCallersTime) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const FdPtr fd = create(root(), "f");
    EXPECT_EQ(on_backend("f"), Mdata::all({1'700'000'000, 7}));
    EXPECT_EQ(must(Fstat{.fd = fd}).stat.mtime, (FileTime{1'700'000'000, 7}));
    EXPECT_EQ(must(Stat{.loc = Loc::of(root())}).stat.mtime, (FileTime{1'700'000'000, 7}));
    mkdir(root(), "d");
    EXPECT_EQ(on_backend("d"), Mdata::all({1'700'000'000, 7}));
    must(Symlink{.loc = Loc::of(root(), "l"), .linkname = "x", .xdata = with_gfid(fresh())});
    EXPECT_EQ(on_backend("l"), Mdata::all({1'700'000'000, 7}));
  });
}

TEST_F(PosixTimesTest, CallsWithoutAStampLeaveNoMdata) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    write(fd, "x");
    must(Fsync{.fd = fd});
    EXPECT_FALSE(on_backend("f"));
  });
}

TEST_F(PosixTimesTest, WrittenTimesAreShownAtOnceAndOnDiskSoon) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const FdPtr fd = create(root(), "f");
    stamp(time_flags::ctime | time_flags::mtime, 1'700'000'050);
    EXPECT_EQ(write(fd, "x").poststat.mtime, (FileTime{1'700'000'050, 7}));
    Dict xdata;
    xdata.set_int(keys::mdata, 1);
    const Lookup::Reply found = lookup(root(), "f", xdata);
    EXPECT_EQ(found.stat.mtime, (FileTime{1'700'000'050, 7}));
    const auto answered = found.xdata.get_bytes(keys::mdata);
    ASSERT_TRUE(answered);
    EXPECT_EQ(Mdata::decode(*answered)->mtime, (FileTime{1'700'000'050, 7}));
    for (int i = 0; i < 300 && on_backend("f")->mtime != FileTime{1'700'000'050, 7}; ++i)
      this_fiber::sleep_for(10ms);
    EXPECT_EQ(on_backend("f")->mtime, (FileTime{1'700'000'050, 7}));
    EXPECT_EQ(on_backend("f")->atime, (FileTime{1'700'000'000, 7}));
  });
}

TEST_F(PosixTimesTest, AWriteStoresItsTimeFirstButNotEveryWriteDoes) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const FdPtr fd = create(root(), "f");
    stamp(time_flags::ctime | time_flags::mtime, 1'700'000'050);
    int stored_first = 0;
    for (int i = 0; i < 20; ++i) {
      call.time.nsec += 10;
      write(fd, "x");
      EXPECT_EQ(on_backend("f")->mtime.sec, 1'700'000'050);
      if (on_backend("f")->mtime.nsec == call.time.nsec - 1) ++stored_first;
      must(Fsync{.fd = fd});
      EXPECT_EQ(on_backend("f")->mtime, call.time);
    }
    EXPECT_LE(stored_first, 4);
  });
}

TEST_F(PosixTimesTest, AStopWritesWhatIsDue) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const FdPtr fd = create(root(), "f");
    stamp(time_flags::mtime, 1'700'000'050);
    write(fd, "x");
  });
  EXPECT_EQ(on_backend("f")->mtime, (FileTime{1'700'000'050, 7}));
  EXPECT_EQ(on_backend("")->mtime, (FileTime{1'700'000'000, 7})) << "of the parent";
}

TEST_F(PosixTimesTest, AnFsyncWritesWhatIsDue) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const FdPtr fd = create(root(), "f");
    stamp(time_flags::mtime, 1'700'000'050);
    write(fd, "x");
    must(Fsync{.fd = fd});
    EXPECT_EQ(on_backend("f")->mtime, (FileTime{1'700'000'050, 7}));
  });
}

TEST_F(PosixTimesTest, UtimesSetExactlyAndMayGoBack) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const InodePtr inode = create(root(), "f")->inode();
    stamp(time_flags::ctime, 1'700'000'100);
    Setattr op{.loc = Loc::of(inode), .valid = setattr_valid::mtime};
    op.stbuf.mtime = {1000, 5};
    const Iatt after = must(op).poststat;
    EXPECT_EQ(after.mtime, (FileTime{1000, 5}));
    EXPECT_EQ(after.ctime, (FileTime{1'700'000'100, 7}));
    EXPECT_EQ(after.atime, (FileTime{1'700'000'000, 7}));
    EXPECT_EQ(on_backend("f")->mtime, (FileTime{1000, 5}));
  });
}

TEST_F(PosixTimesTest, ADateToComeEndsWithTheNextWrite) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const FdPtr fd = create(root(), "f");
    Setattr op{.loc = Loc::of(fd->inode()), .valid = setattr_valid::mtime};
    op.stbuf.mtime = {1'900'000'000, 5};
    stamp(0, 1'700'000'010);
    EXPECT_EQ(must(op).poststat.mtime, (FileTime{1'900'000'000, 5}));
    stamp(time_flags::ctime | time_flags::mtime, 1'700'000'030);
    EXPECT_EQ(write(fd, "x").poststat.mtime, (FileTime{1'700'000'030, 7}));
    stamp(time_flags::ctime | time_flags::mtime, 1'700'000'020);
    EXPECT_EQ(write(fd, "x").poststat.mtime, (FileTime{1'700'000'030, 7})) << "overtaken";
  });
}

TEST_F(PosixTimesTest, UtimesOfAnObjectWithoutMdataMakeNone) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    stamp(time_flags::ctime, 1'700'000'100);
    Setattr op{.loc = Loc::of(inode), .valid = setattr_valid::mtime};
    op.stbuf.mtime = {1000, 5};
    EXPECT_EQ(must(op).poststat.mtime, (FileTime{1000, 5}));
    EXPECT_FALSE(on_backend("f"));
  });
}

TEST_F(PosixTimesTest, SetCtimeMdataMakesOrMergesIt) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    call.pid = pids::set_utime;
    Setxattr op{.loc = Loc::of(inode)};
    op.dict.set(keys::set_ctime_mdata,
                MdataIatt{.atime = {1, 0}, .mtime = {2, 0}, .ctime = {3, 0}});
    const Setxattr::Reply reply = must(op);
    EXPECT_EQ(reply.xdata.get_iatt(keys::poststat)->mtime, (FileTime{2, 0}));
    EXPECT_EQ(on_backend("f"), (Mdata{.ctime = {3, 0}, .mtime = {2, 0}, .atime = {1, 0}}));
    op.dict.set(keys::set_ctime_mdata,
                MdataIatt{.atime = {9, 0}, .mtime = {1, 0}, .ctime = {1, 0}});
    must(op);
    EXPECT_EQ(on_backend("f"), (Mdata{.ctime = {3, 0}, .mtime = {2, 0}, .atime = {9, 0}}));
    Setxattr wrong{.loc = Loc::of(inode)};
    wrong.dict.set_int(keys::set_ctime_mdata, 1);
    EXPECT_EQ(error_of(wrong), Errno::inval);
  });
}

TEST_F(PosixTimesTest, MdataOfAnotherBrickIsMergedByName) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    Setxattr op{.loc = Loc::of(fd->inode())};
    op.dict.set_bytes(keys::mdata, Mdata::all({50, 0}).encode());
    must(op);
    op.dict.set_bytes(keys::mdata, Mdata::all({40, 0}).encode());
    must(op);
    EXPECT_EQ(on_backend("f"), Mdata::all({50, 0}));
    Fsetxattr verbatim{.fd = fd};
    verbatim.dict.set_bytes(keys::mdata, Mdata::all({30, 0}).encode());
    must(verbatim);
    EXPECT_EQ(on_backend("f"), Mdata::all({30, 0}));
    EXPECT_EQ(must(Fstat{.fd = fd}).stat.mtime, (FileTime{30, 0}));
  });
}

TEST_F(PosixTimesTest, OrdinaryCallersDoNotSeeMdata) {
  serve([&] {
    stamp(0x1f, 1'700'000'000);
    const InodePtr inode = create(root(), "f")->inode();
    Getxattr named{.loc = Loc::of(inode), .name_ = "trusted.glusterfs.mdata"};
    Getxattr list{.loc = Loc::of(inode)};
    EXPECT_EQ(error_of(named), Errno::nodata);
    EXPECT_FALSE(must(list).dict.contains(keys::mdata));
    call.pid = pids::self_heal;
    EXPECT_EQ(must(named).dict.get_bytes(keys::mdata)->size(), 57u);
    EXPECT_TRUE(must(list).dict.contains(keys::mdata));
  });
}

TEST_F(PosixTimesTest, WithoutCtimeTheBackendsTimesCount) {
  options["ctime"] = "off";
  serve([&] {
    stamp(0x1f, 1'000);
    const FdPtr fd = create(root(), "f");
    EXPECT_FALSE(on_backend("f"));
    EXPECT_EQ(must(Fstat{.fd = fd}).stat.mtime.sec, stat_of(path("f")).st_mtim.tv_sec);
  });
}

}  // namespace
}  // namespace ashlar::posix
