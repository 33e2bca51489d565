// An unchanged object has the same attributes, whichever request fetches them.
#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/metadata/mdata.h"

namespace ashlar::posix {
namespace {

class PosixSameTimesTest : public PosixTest {
 public:
  void stamp(std::uint32_t flags) {
    call.time_flags = flags;
    call.time = graph->lane().wall_time();
    this_fiber::sleep_for(std::chrono::milliseconds(12));  // longer than a tick of the kernel
  }
  Iatt listed(const std::string& name) {
    const FdPtr directory = must(Opendir{.loc = Loc::of(root())}).fd;
    for (const DirEntry& entry : must(Readdirp{.fd = directory}).entries)
      if (entry.name == name) return entry.stat;
    return {};
  }
  void expect_everywhere(const std::string& name, const Iatt& replied) {
    call.time_flags = 0;
    const Loc loc = Loc::of(inode_of(replied));
    for (const Iatt& seen : {listed(name), lookup(root(), name).stat, must(Lookup{.loc = loc}).stat,
                             must(Stat{.loc = loc}).stat}) {
      EXPECT_EQ(seen.ctime, replied.ctime) << name;
      EXPECT_EQ(seen.mtime, replied.mtime) << name;
      EXPECT_EQ(seen.atime, replied.atime) << name;
      EXPECT_EQ(seen.nlink, replied.nlink) << name;
    }
  }
  /// `flags` is 0 for a client that sends no times, whose objects get no mdata.
  void check_replies(std::uint32_t flags) {
    stamp(flags);
    const Create::Reply made = must(Create{.loc = Loc::of(root(), "f"),
                                           .flags = O_CREAT | O_RDWR,
                                           .mode = 0644,
                                           .xdata = with_gfid(fresh())});
    expect_everywhere("f", made.stat);
    stamp(flags & ~time_flags::atime);
    expect_everywhere("f", write(made.fd, "data").poststat);
    stamp(flags & time_flags::ctime);
    expect_everywhere(
        "g", must(Link{.from = Loc::of(made.fd->inode()), .to = Loc::of(root(), "g")}).stat);
    stamp(flags & time_flags::ctime);
    expect_everywhere("h",
                      must(Rename{.from = Loc::of(root(), "g"), .to = Loc::of(root(), "h")}).stat);
    stamp(flags & time_flags::ctime);
    Dict wants_iatt;
    wants_iatt.set_int(keys::iatt_in_xattr, 1);
    const Dict removed = must(Unlink{.loc = Loc::of(root(), "h"), .xdata = wants_iatt}).xdata;
    expect_everywhere("f", *removed.get_iatt(keys::iatt_in_xattr));
    stamp(flags & time_flags::atime);
    expect_everywhere("f", must(Read{.fd = made.fd, .offset = 100, .size = 1}).stat);
  }
};

TEST_F(PosixSameTimesTest, AWriteChangesTheCtimeAlthoughTheClockWasSetBack) {
  serve([&] {
    stamp(time_flags::ctime | time_flags::mtime);
    const Create::Reply made = must(Create{.loc = Loc::of(root(), "f"),
                                           .flags = O_CREAT | O_RDWR,
                                           .mode = 0644,
                                           .xdata = with_gfid(fresh())});
    --call.time.sec;
    const Iatt overtaken = write(made.fd, "data").poststat;
    EXPECT_EQ(overtaken.ctime, made.stat.ctime) << "replicas get such writes in any order";
    call.time.sec -= 3600;
    const Iatt first = write(made.fd, "DATA").poststat, second = write(made.fd, "more").poststat;
    EXPECT_TRUE(overtaken.ctime < first.ctime && first.ctime < second.ctime);
    EXPECT_EQ(second.mtime, overtaken.mtime);
    expect_everywhere("f", second);
  });
}

TEST_F(PosixSameTimesTest, RepliesAgreeWithLookupsForAnObjectWithMdata) {
  serve([&] { check_replies(time_flags::ctime | time_flags::mtime | time_flags::atime); });
}

TEST_F(PosixSameTimesTest, RepliesAgreeWithLookupsForAnObjectWithoutMdata) {
  serve([&] { check_replies(0); });
}

TEST_F(PosixSameTimesTest, ChmodKeepsTheMtimeOfAnObjectWithoutMdata) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    const timespec old[2] = {{.tv_sec = 1000}, {.tv_sec = 2000}};
    ASSERT_EQ(::utimensat(AT_FDCWD, path("f").c_str(), old, 0), 0);
    stamp(time_flags::ctime);
    const Iatt after =
        must(Setattr{.loc = Loc::of(inode), .stbuf = {.mode = 0600}, .valid = setattr_valid::mode})
            .poststat;
    EXPECT_EQ(after.atime.sec, 1000);
    EXPECT_EQ(after.mtime.sec, 2000);
    EXPECT_EQ(after.ctime, call.time);
    expect_everywhere("f", after);
  });
}

TEST_F(PosixSameTimesTest, TimesAreOnTheDiskBeforeAMarkCanBeRemoved) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const auto stored_ctime = [&](const std::string& name) {
      return Mdata::decode(xattr(path(name), names::mdata)).value_or(Mdata{}).ctime;
    };
    stamp(time_flags::ctime | time_flags::mtime);
    write(fd, "data");
    Dict mark;
    mark.set_bytes(DictKey("trusted.afr.dirty"), std::string{0, 0, 0, 1});
    must(Fxattrop{.fd = fd, .flags = XattropFlags::add32, .dict = mark});
    EXPECT_EQ(stored_ctime("f"), call.time);
    stamp(time_flags::ctime);
    must(Fsetattr{.fd = fd, .stbuf = {.mode = 0600}, .valid = setattr_valid::mode});
    EXPECT_EQ(stored_ctime("f"), call.time);
    stamp(time_flags::ctime | time_flags::ctime << 3);
    must(Rename{.from = Loc::of(root(), "f"), .to = Loc::of(root(), "g")});
    EXPECT_EQ(stored_ctime("g"), call.time);
    EXPECT_EQ(stored_ctime("."), call.time);
  });
}

TEST_F(PosixSameTimesTest, AnOpenDirectoryThatLostItsNameHasNoLinks) {
  serve([&] {
    const FdPtr replaced = must(Opendir{.loc = Loc::of(mkdir(root(), "a"))}).fd;
    const FdPtr removed = must(Opendir{.loc = Loc::of(mkdir(root(), "b"))}).fd;
    must(Rename{.from = Loc::of(root(), "b"), .to = Loc::of(root(), "a")});
    must(Rmdir{.loc = Loc::of(root(), "a")});
    for (const FdPtr& fd : {replaced, removed}) {
      const Iatt stat = must(Fstat{.fd = fd}).stat;
      EXPECT_TRUE(stat.is_dir());
      EXPECT_EQ(stat.nlink, 0u);
    }
  });
}

TEST_F(PosixSameTimesTest, DotDotHasTheInodeNumberOfTheVolume) {
  serve([&] {
    const InodePtr outer = mkdir(root(), "a");
    const auto parent_ino = [&](const InodePtr& directory) {
      const FdPtr fd = must(Opendir{.loc = Loc::of(directory)}).fd;
      const std::vector<DirEntry> entries = must(Readdirp{.fd = fd}).entries;
      return std::ranges::find(entries, "..", &DirEntry::name)->d_ino;
    };
    EXPECT_EQ(parent_ino(mkdir(outer, "b")), outer->gfid().ino());
    EXPECT_EQ(parent_ino(root()), Gfid::root().ino());
  });
}

}  // namespace
}  // namespace ashlar::posix
