// Which removed files a brick keeps, and how they leave salvage.

#include <fstream>

#include "core/runtime/sim_lane.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/check/messages.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

class SalvageTest : public PosixTest {
 public:
  using Verb = salvage::Verb;

  /// The file's content is its name.
  Gfid make_file(const std::string& name, const InodePtr& parent = {}) {
    const FdPtr fd = create(parent ? parent : root(), name);
    write(fd, name);
    return fd->gfid();
  }
  void remove_as(Call caller, const std::string& name, Dict xdata = {}) {
    std::swap(call, caller);
    must(Unlink{.loc = Loc::of(root(), name), .xdata = std::move(xdata)});
    std::swap(call, caller);
  }
  Result<salvage::Reply> ask(const salvage::Request& request) {
    return fsck::ask<salvage::Reply>(graph->top(), {}, salvage::control_ipc, request);
  }
  /// The last names of the kept files, sorted and concatenated.
  std::string kept() {
    const salvage::Reply reply = ask({}).value();
    std::string letters;
    for (const salvage::Copy& copy : reply.copies)
      letters += copy.path.empty() ? '?' : copy.path.back();  // the copy is being freed
    std::ranges::sort(letters);
    return letters;
  }
  void await_kept(std::string_view wanted) {
    for (int i = 0; i < 6000 && kept() != wanted; ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(5));
    EXPECT_EQ(kept(), wanted);
  }

  const Call healer{.pid = pids::self_heal};
};

TEST_F(SalvageTest, KeepsWhatRepairsRemoveAndNothingElse) {
  serve([&] {
    for (const char name : std::string("abcdewxyz")) make_file({name});
    create(root(), "v");
    Dict internal, repair, exempt;
    internal.set_int(keys::internal_fop, 1);
    repair.set_int(salvage::repair_key, 1);
    salvage::exempt(exempt);
    remove_as(healer, "a");
    remove_as(caller_flags::for_housekeeping(), "b");
    remove_as({}, "c", internal);
    remove_as({}, "d", repair);
    remove_as({}, "w");
    remove_as({.pid = pids::no_root_squash}, "x");
    remove_as({.pid = pids::gsyncd}, "y");
    remove_as(healer, "z", exempt);
    must(Rename{.from = Loc::of(root(), "v"), .to = Loc::of(root(), "e"), .xdata = internal});
    remove_as(healer, "e");  // it is empty now
    EXPECT_EQ(kept(), "abcde");
    EXPECT_EQ(ask({.text = "/c"})->copies.size(), 1U);
    EXPECT_EQ(ask({.verb = Verb::purge})->count, 5U);
    EXPECT_TRUE(std::filesystem::is_empty(path(".glusterfs/salvage")));
  });
}

TEST_F(SalvageTest, KeepsALinktoFileWithDataUnlessAMigrationHasGivenItUp) {
  serve([&] {
    for (const char* role : {"s", "x"}) {
      make_file(role);
      ASSERT_EQ(::chmod(path(role).c_str(), S_ISVTX), 0);
      ASSERT_EQ(::setxattr(path(role).c_str(), "trusted.glusterfs.dht.move", role, 1, 0), 0);
      remove_as({.pid = pids::rebalance}, role);
    }
    EXPECT_EQ(kept(), "s");
  });
}

TEST_F(SalvageTest, KeepsTheFilesOfTheLandfillAndThoseWithoutANameOrHandle) {
  serve([&] {
    make_file("a", mkdir(root(), "d"));
    must(Rmdir{.loc = Loc::of(root(), "d"), .xflags = 1});
    std::filesystem::remove(handle(make_file("b")));
    remove_as(healer, "b");
    const fsck::Examination purge{{.kind = fsck::Kind::nameless_file, .gfid = make_file("c")},
                                  fsck::Mode::purge};
    std::filesystem::remove(path("c"));
    EXPECT_TRUE(fsck::ask<fsck::Verdict>(graph->top(), {}, fsck::examine_handle_ipc, purge));
  });
  serve([&] { await_kept("abc"); });
}

TEST_F(SalvageTest, AFileStaysInTheLandfillWhileItCannotBeKept) {
  options["janitor-sleep-duration"] = "1";
  serve([&] {
    std::filesystem::remove(path(".glusterfs/salvage"));
    std::filesystem::create_symlink("/dev/null", path(".glusterfs/salvage"));
    make_file("a", mkdir(root(), "d"));
    must(Rmdir{.loc = Loc::of(root(), "d"), .xflags = 1});
    this_fiber::sleep_for(std::chrono::milliseconds(1200));
    std::filesystem::remove(path(".glusterfs/salvage"));
  });
  serve([&] { await_kept("a"); });
}

TEST_F(SalvageTest, KeepsAnOpenFileAtItsCloseUnlessHealHasNamedItAgain) {
  serve([&] {
    FdPtr gone = create(root(), "a"), back = create(root(), "b");
    write(gone, "a");
    write(back, "b");
    remove_as(healer, "a");
    remove_as(healer, "b");
    EXPECT_EQ(must(Fstat{.fd = gone}).stat.nlink, 0U);
    call = healer;
    EXPECT_EQ(must(Link{.from = Loc::of(back->inode()), .to = Loc::of(root(), "b")}).stat.nlink,
              1U);
    remove_as({}, "b");
    back = {};
    gone = {};
    await_kept("a");
  });
  serve([&] { EXPECT_EQ(kept(), "a"); });
}

TEST_F(SalvageTest, AnInterruptedRemovalLeavesTheFileAtItsNameOrInSalvage) {
  std::vector<Gfid> files;
  serve([&] { files = {make_file("a"), make_file("b")}; });
  for (const Gfid& gfid : files) {
    const std::string held = path(".glusterfs/unlink/" + gfid.text());
    std::ofstream(held + ".salvage").close();
    std::filesystem::rename(handle(gfid), held);
  }
  std::filesystem::remove(path("a"));
  SimLane lane(1);
  lane.spawn([&] {
    ASSERT_TRUE(start(lane));
    this_fiber::sleep_for(deleted_files::keep_time + std::chrono::minutes(1));  // it may be open
    EXPECT_EQ(kept(), "a");
    lookup(root(), "b");
    EXPECT_EQ(stat_of(path("b")).st_nlink, 2U);
    stop();
    lane.stop();
  });
  lane.run();
}

TEST_F(SalvageTest, RestoresTheLatestCopyOfAFileThatIsGone) {
  options["ashlar.bitrot"] = "on";
  serve([&] {
    const Gfid gfid = make_file("a");
    remove_as(healer, "a");
    const Create again{.loc = Loc::of(root(), "a"),
                       .flags = O_CREAT | O_RDWR,
                       .mode = 0644,
                       .xdata = with_gfid(gfid)};
    write(must(again).fd, "later");
    EXPECT_EQ(ask({Verb::restore, gfid}).error().code, Errno::exist);
    remove_as(healer, "a");
    EXPECT_EQ(ask({Verb::check_restore, gfid})->count, 1U);
    EXPECT_FALSE(exists(handle(gfid)));
    EXPECT_EQ(ask({Verb::restore, gfid})->count, 1U);
    EXPECT_EQ(ask({Verb::restore, gfid})->count, 0U);
    EXPECT_EQ(read(Fd::anonymous(graph->inodes().intern(gfid), O_RDONLY)), "later");
    EXPECT_EQ(kept(), "a");
  });
}

TEST_F(SalvageTest, FreesAFileAfterThePeriod) {
  serve([&] {
    make_file("a");
    remove_as(healer, "a");
    const std::string old =
        fmt::format(".glusterfs/salvage/{}.{}.4096", graph->lane().wall_time().sec - 604801,
                    make_file("b").text());
    std::filesystem::create_hard_link(path("b"), path(old));
    remove_as({}, "b");
  });
  serve([&] { await_kept("a"); });
  options["ashlar.salvage-time"] = "0";
  serve([&] {
    await_kept("");
    make_file("c");
    remove_as(healer, "c");
    EXPECT_TRUE(std::filesystem::is_empty(path(".glusterfs/salvage")));
  });
}

}  // namespace
}  // namespace ashlar::posix
