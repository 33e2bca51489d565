// Files that were unlinked while open: what finds them, and how heal gives them a name again.
#include <fstream>

#include "core/runtime/sim_lane.h"
#include "protocol/brick/deleted_files.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

class UnlinkedTest : public PosixTest {
 public:
  std::string grave(const Gfid& gfid) const { return brick + "/.glusterfs/unlink/" + gfid.text(); }
  static bool goes(const std::string& file) {
    for (int i = 0; i < 400 && exists(file); ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(5));
    return !exists(file);
  }
  /// Open, without a name.
  FdPtr unlinked(const std::string& content) {
    const FdPtr fd = create(root(), "old");
    write(fd, content);
    must(Unlink{.loc = Loc::of(root(), "old")});
    EXPECT_TRUE(exists(grave(fd->gfid())));
    return fd;
  }
  Mknod made_by_heal(const Gfid& gfid, std::uint32_t mode = S_IFREG | 0644) {
    call.pid = pids::self_heal;
    Dict xdata = with_gfid(gfid);
    xdata.set_int(keys::internal_fop, 1);
    xdata.set_bytes(DictKey("trusted.afr.vol-client-0"), std::string(12, '\1'));
    return {.loc = Loc::of(root(), "new"), .mode = mode, .xdata = xdata};
  }
  /// "new" is the file that `fd` is open on, and stays when that is closed.
  void expect_named(FdPtr fd) {
    const Gfid gfid = fd->gfid();
    EXPECT_FALSE(exists(grave(gfid)));
    EXPECT_EQ(stat_of(path("new")).st_ino, stat_of(handle(gfid)).st_ino);
    EXPECT_EQ(stat_of(path("new")).st_nlink, 2u);
    write(fd, "new.", 4);
    EXPECT_EQ(must(Lookup{.loc = Loc::of(fd->inode())}).stat.nlink, 1u);
    fd = {};
    this_fiber::sleep_for(std::chrono::milliseconds(50));
    const Lookup::Reply found = lookup(root(), "new");
    EXPECT_EQ(found.stat.gfid, gfid);
    EXPECT_EQ(read(must(Open{.loc = Loc::of(inode_of(found.stat)), .flags = O_RDONLY}).fd),
              "old.new.");
    must(Unlink{.loc = Loc::of(root(), "new")});
    EXPECT_FALSE(exists(handle(gfid)));
  }
};

/// Whatever else looks at the file as it goes, and keeps a descriptor for the next one.
TEST_F(UnlinkedTest, AGfidLeadsNowhereOnceTheLastNameIsGone) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SimLane lane(seed);
    lane.spawn([&] {
      ASSERT_TRUE(start(lane));
      FdPtr fd = create(root(), "f" + std::to_string(seed));
      Nursery beside;
      // The read fails if the unlink comes first.
      beside.spawn(
          [&] { std::ignore = send(Read{.fd = Fd::anonymous(fd->inode(), O_RDWR), .size = 1}); });
      must(Unlink{.loc = Loc::of(root(), "f" + std::to_string(seed))});
      beside.join();
      EXPECT_EQ(error_of(Lookup{.loc = Loc::of(fd->inode())}), Errno::noent) << "seed " << seed;
      fd = {};
      stop();
      lane.stop();
    });
    lane.run();
  }
}

/// The last close may come while the name goes.
TEST_F(UnlinkedTest, AFileThatIsClosedWhileItsNameGoesLeavesNothing) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SimLane lane(seed);
    lane.spawn([&] {
      ASSERT_TRUE(start(lane));
      const std::string name = "f" + std::to_string(seed);
      FdPtr fd = create(root(), name);
      const Gfid gfid = fd->gfid();
      if (seed % 2 == 0) create(root(), "new" + name);
      Nursery beside;
      beside.spawn([&] {
        must(Open{.loc = Loc::of(fd->inode())});  // takes about as long as what goes on beside it
        fd = {};
      });
      if (seed % 2 == 0)
        must(Rename{.from = Loc::of(root(), "new" + name), .to = Loc::of(root(), name)});
      else
        must(Unlink{.loc = Loc::of(root(), name)});
      beside.join();
      EXPECT_TRUE(goes(grave(gfid))) << "seed " << seed;
      EXPECT_FALSE(exists(handle(gfid))) << "seed " << seed;
      stop();
      lane.stop();
    });
    lane.run();
  }
}

/// The rename must not miss an object that gets the target name after the rename has examined it.
TEST_F(UnlinkedTest, AnObjectThatIsReplacedWhileItIsCreatedLeavesNoHandle) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SimLane lane(seed);
    lane.spawn([&] {
      ASSERT_TRUE(start(lane));
      const std::string source = "source" + std::to_string(seed);
      Loc target = Loc::of(root(), "target" + std::to_string(seed));
      const Gfid gfid = fresh();
      const bool is_directory = seed % 3 == 0;
      (void)(is_directory ? mkdir(root(), source) : create(root(), source)->inode());
      Nursery beside;
      beside.spawn([&] {
        this_fiber::sleep_for(std::chrono::microseconds(3 * seed));
        const Dict xdata = with_gfid(gfid);
        const Errno made =
            is_directory ? error_of(Mkdir{.loc = target, .mode = 0755, .xdata = xdata})
            : seed % 3 == 1
                ? error_of(Create{.loc = target, .flags = O_CREAT | O_EXCL, .xdata = xdata})
                : error_of(Symlink{.loc = target, .linkname = "text", .xdata = xdata});
        EXPECT_TRUE(made == Errno::ok || made == Errno::exist) << describe(made);
      });
      must(Rename{.from = Loc::of(root(), source), .to = target});
      beside.join();
      EXPECT_FALSE(exists(handle(gfid))) << "seed " << seed;
      target = {};
      stop();
      lane.stop();
    });
    lane.run();
  }
}

TEST_F(UnlinkedTest, AFileWhoseLastNamesGoAtOnceLeavesNothing) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SimLane lane(seed);
    lane.spawn([&] {
      ASSERT_TRUE(start(lane));
      const std::string number = std::to_string(seed);
      InodePtr dir = mkdir(root(), "d" + number);
      InodePtr file = create(root(), "f" + number)->inode();
      must(Link{.from = Loc::of(file), .to = Loc::of(dir, "other")});
      create(dir, "new");
      Nursery beside;
      if (seed % 2 == 0)
        beside.spawn([&] { must(Unlink{.loc = Loc::of(dir, "other")}); });
      else
        beside.spawn(
            [&] { must(Rename{.from = Loc::of(dir, "new"), .to = Loc::of(dir, "other")}); });
      must(Unlink{.loc = Loc::of(root(), "f" + number)});
      beside.join();
      this_fiber::sleep_for(std::chrono::seconds(1));
      EXPECT_FALSE(exists(handle(file->gfid()))) << "seed " << seed;
      dir = file = {};
      stop();
      lane.stop();
    });
    lane.run();
  }
}

/// The second name is made, and goes, while the first one goes.
TEST_F(UnlinkedTest, AFileThatGetsANameAsItsLastOneGoesLeavesNothing) {
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    SimLane lane(seed);
    lane.spawn([&] {
      ASSERT_TRUE(start(lane));
      const std::string first = "f" + std::to_string(seed);
      InodePtr dir = mkdir(root(), "d" + std::to_string(seed));
      InodePtr file = create(root(), first)->inode();
      Nursery beside;
      beside.spawn([&] {
        if (send(Link{.from = Loc::of(file), .to = Loc::of(dir, "other")}))
          must(Unlink{.loc = Loc::of(dir, "other")});
      });
      must(Unlink{.loc = Loc::of(root(), first)});
      beside.join();
      this_fiber::sleep_for(std::chrono::seconds(1));
      EXPECT_FALSE(exists(handle(file->gfid()))) << "seed " << seed;
      dir = file = {};
      stop();
      lane.stop();
    });
    lane.run();
  }
}

TEST_F(UnlinkedTest, ACopyThatBlamesAnotherStaysUntilHealDiscardsIt) {
  SimLane lane(1);
  lane.spawn([&] {
    ASSERT_TRUE(start(lane));
    const Gfid plain = fresh(), blaming = fresh();
    for (const Gfid& gfid : {plain, blaming}) {
      Ipc make{.op = deleted_files::create_ipc, .xdata = with_gfid(gfid)};
      make.xdata.set_int(deleted_files::mode_key, 0644);
      make.xdata.set_bytes(DictKey("trusted.afr.vol-client-0"), std::string(12, gfid == blaming));
      must(make);
      EXPECT_EQ(error_of(make), Errno::exist);
    }
    const Ipc discard{.op = deleted_files::discard_ipc, .xdata = with_gfid(blaming)};
    must(discard);
    this_fiber::sleep_for(deleted_files::keep_time - std::chrono::minutes(1));
    EXPECT_TRUE(exists(grave(plain)));
    this_fiber::sleep_for(std::chrono::minutes(2));
    EXPECT_FALSE(exists(grave(plain)));
    EXPECT_TRUE(exists(grave(blaming)));
    must(discard);
    EXPECT_TRUE(goes(grave(blaming)));
    stop();
    lane.stop();
  });
  lane.run();
}

TEST_F(UnlinkedTest, AStartLeavesTheStateOfOtherTranslators) {
  const std::string state = brick + "/.glusterfs/unlink/ashlar-state";
  serve([&] { std::ofstream(state).put('x'); });
  serve([&] { EXPECT_TRUE(exists(state)); });
}

TEST_F(UnlinkedTest, ALinkByHealGivesTheNameBack) {
  serve([&] {
    const FdPtr fd = unlinked("old.");
    const Link link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "new")};
    EXPECT_EQ(error_of(link), Errno::noent) << "others cannot name what is gone";
    call.pid = pids::self_heal;
    EXPECT_EQ(must(link).stat.nlink, 1u);
    expect_named(fd);
  });
}

TEST_F(UnlinkedTest, AnObjectThatHealMakesIsTheOneThatIsOpen) {
  serve([&] {
    const FdPtr fd = unlinked("old.");
    EXPECT_EQ(must(made_by_heal(fd->gfid())).stat.gfid, fd->gfid());
    EXPECT_EQ(xattr(path("new"), "trusted.afr.vol-client-0"), std::string(12, '\1'));
    expect_named(fd);
  });
}

/// Distribute makes linkto files with the gfid of a file that has moved away, and may still be open here.
TEST_F(UnlinkedTest, ALinktoFileIsNeverTheOneThatIsOpen) {
  serve([&] {
    FdPtr fd = unlinked("old.");
    must(made_by_heal(fd->gfid(), S_IFREG | S_ISVTX));
    EXPECT_EQ(stat_of(path("new")).st_size, 0);
    EXPECT_TRUE(exists(grave(fd->gfid())));
    const Gfid gfid = fd->gfid();
    fd = {};
    EXPECT_TRUE(goes(grave(gfid)));
    EXPECT_TRUE(exists(handle(gfid)));
  });
}

TEST_F(UnlinkedTest, OnlyHealGivesAnObjectItsNameBack) {
  serve([&] {
    const FdPtr fd = unlinked("old.");
    Mknod make = made_by_heal(fd->gfid());
    call.pid = pids::rebalance;
    must(make);
    EXPECT_EQ(stat_of(path("new")).st_size, 0);
    EXPECT_TRUE(exists(grave(fd->gfid())));
  });
}

}  // namespace
}  // namespace ashlar::posix
