#include <sys/inotify.h>
#include <sys/wait.h>

#include <fstream>

#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/backend/name_changes.h"
#include "xlators/storage/posix/fragments/change_records.h"

namespace ashlar::posix {
namespace {

/// Kills the brick between the backend operations of a fop, and looks at what the next brick makes
/// of it: the name is found with a working handle, or it is gone.
class PosixCrashTest : public PosixTest {
 public:
  /// What the backend looks like after each step of an entry operation, made by hand: a kill at the
  /// right instant cannot be had in a unit test.
  void half_created(const std::string& name, int steps, const Gfid& gfid) {
    ::close(::open(path(name).c_str(), O_CREAT | O_EXCL | O_RDWR, 0644));
    if (steps > 0)
      ::setxattr(path(name).c_str(), "trusted.gfid", gfid.bytes.data(), 16, XATTR_CREATE);
    const timespec old[2] = {{.tv_sec = 1000}, {.tv_sec = 1000}};
    ::utimensat(AT_FDCWD, path(name).c_str(), old, 0);
  }
};

TEST_F(PosixCrashTest, ACreationIsFinishedByTheNextLookup) {
  serve([] {});
  for (int steps = 0; steps <= 1; ++steps) {
    Gfid gfid = Gfid::reserved(100);
    gfid.bytes[0] = static_cast<std::uint8_t>(steps + 1);
    half_created("f" + std::to_string(steps), steps, gfid);
  }
  serve([&] {
    this_fiber::sleep_for(std::chrono::milliseconds(1100));
    for (const std::string name : {"f0", "f1"}) {
      const Lookup::Reply found = lookup(root(), name, with_gfid(fresh()));
      EXPECT_TRUE(exists(handle(found.stat.gfid))) << name;
      EXPECT_EQ(found.stat.nlink, 1u);
      must(Unlink{.loc = Loc::of(root(), name)});
      EXPECT_FALSE(exists(handle(found.stat.gfid)));
    }
  });
}

/// With a gfid, it would be an empty file that hides the real one on another subvolume.
TEST_F(PosixCrashTest, AnUnfinishedLinktoFileIsRemovedByTheNextLookup) {
  serve([&] {
    Dict gfidless;
    gfidless.set_int(keys::gfidless_lookup, 1);
    const std::map<std::string, Dict> requests = {
        {"plain", {}}, {"offer", with_gfid(fresh())}, {"gfidless", gfidless}};
    for (const auto& [name, xdata] : requests) std::ofstream(path(name)).close();
    std::ofstream(path("data")) << "text";
    for (const char* name : {"plain", "offer", "gfidless", "data"})
      ASSERT_EQ(::chmod(path(name).c_str(), 01000), 0);
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), "plain")}), Errno::noent);
    EXPECT_TRUE(exists(path("plain"))) << "its creation may be under way";
    this_fiber::sleep_for(std::chrono::milliseconds(1100));
    for (const auto& [name, xdata] : requests) {
      EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), name), .xdata = xdata}), Errno::noent);
      EXPECT_FALSE(exists(path(name))) << name;
    }
    EXPECT_EQ(lookup(root(), "data", with_gfid(fresh())).stat.size, 4u);
  });
}

TEST_F(PosixCrashTest, ACopyOfASpecialFileIsCompleteWhenItGetsItsName) {
  serve([&] {
    const Descriptor watch(::inotify_init1(IN_NONBLOCK));
    ASSERT_GE(::inotify_add_watch(watch.get(), path("").c_str(), IN_ATTRIB), 0);
    const auto internal = [&] {
      Dict xdata = with_gfid(fresh());
      xdata.set_text(keys::internal_fop, "yes");
      xdata.set_text(DictKey("trusted.color"), "red");
      return xdata;
    };
    const Symlink link{.loc = Loc::of(root(), "link"), .linkname = "far", .xdata = internal()};
    const Mknod pipe{.loc = Loc::of(root(), "pipe"), .mode = S_IFIFO | 0640, .xdata = internal()};
    for (const Iatt& made : {must(link).stat, must(pipe).stat}) {
      EXPECT_EQ(made.nlink, 1u);
      EXPECT_GT(::lgetxattr(handle(made.gfid).c_str(), "trusted.color", nullptr, 0), 0);
    }
    std::array<char, 4096> events{};
    for (ssize_t at = 0, end = ::read(watch.get(), events.data(), events.size()); at < end;) {
      inotify_event event{};
      std::memcpy(&event, events.data() + at, sizeof event);
      EXPECT_EQ(event.len, 0u) << events.data() + at + sizeof event << " changed under its name";
      at += static_cast<ssize_t>(sizeof event + event.len);
    }
    EXPECT_EQ(error_of(link), Errno::exist);
    EXPECT_EQ(error_of(pipe), Errno::exist);
    EXPECT_TRUE(std::filesystem::is_empty(path(".glusterfs/unlink")));
  });
}

TEST_F(PosixCrashTest, AnUnlinkWithoutItsHandleIsRepeated) {
  Gfid gfid;
  serve([&] { gfid = create(root(), "f")->gfid(); });
  ASSERT_EQ(::unlink(handle(gfid).c_str()), 0);  // the first step; then the crash
  serve([&] { must(Unlink{.loc = Loc::of(root(), "f")}); });
  EXPECT_FALSE(exists(path("f")));
  EXPECT_FALSE(exists(handle(gfid)));
}

TEST_F(PosixCrashTest, ARenameOfADirectoryIsFinishedByTheNextLookup) {
  Gfid gfid;
  serve([&] {
    const InodePtr dir = mkdir(root(), "a");
    gfid = dir->gfid();
    create(dir, "f");
  });
  ASSERT_EQ(::unlink(handle(gfid).c_str()), 0);
  ASSERT_EQ(::rename(path("a").c_str(), path("b").c_str()), 0);
  serve([&] {
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(graph->inodes().intern(gfid))}), Errno::noent);
    lookup(root(), "b");
    EXPECT_TRUE(lookup(graph->inodes().intern(gfid), "f").stat.is_regular());
  });
}

TEST_F(PosixCrashTest, AStartCompletesTheRenamesOfDirectoriesThatNoRecordLists) {
  Gfid outer, inner, unmoved;
  serve([&] {
    const InodePtr directory = mkdir(root(), "a");
    outer = directory->gfid();
    inner = mkdir(directory, "i")->gfid();
    unmoved = mkdir(root(), "u")->gfid();
  });
  const auto next = [&](const Gfid& gfid) {
    return path(".glusterfs/unlink/" + gfid.text() + ".next");
  };
  std::filesystem::create_symlink(directory_handle_text(Gfid::root(), "b"), next(outer));
  std::filesystem::create_symlink(directory_handle_text(outer, "j"), next(inner));
  std::filesystem::create_symlink(directory_handle_text(Gfid::root(), "v"), next(unmoved));
  std::filesystem::create_symlink("damaged", next(Gfid::reserved(100)));
  std::filesystem::rename(path("a"), path("b"));
  std::filesystem::rename(path("b/i"), path("b/j"));
  serve([] {});
  EXPECT_EQ(link_text(handle(outer)), directory_handle_text(Gfid::root(), "b"));
  EXPECT_EQ(link_text(handle(inner)), directory_handle_text(outer, "j"));
  EXPECT_EQ(link_text(handle(unmoved)), directory_handle_text(Gfid::root(), "u"));
  for (const Gfid& gfid : {outer, inner, unmoved, Gfid::reserved(100)})
    EXPECT_FALSE(std::filesystem::is_symlink(next(gfid))) << gfid.text();
}

TEST_F(PosixCrashTest, AStartCompletesTheListedChangesOfNames) {
  options["update-link-count-parent"] = "on";
  Gfid outer, file;
  serve([&] {
    const InodePtr directory = mkdir(root(), "a");
    outer = directory->gfid();
    file = create(directory, "f")->gfid();
  });
  const std::string record = path(".glusterfs/indices/name-changes");
  std::ofstream(path("foreign")).close();
  {
    const Log log("test");
    const auto opened = Brick::open({.directory = brick, .now_s = [] { return 0; }}, log).value();
    const auto creation = [&](const char* name) {
      return NameChange::of_creation(*opened, opened->root(),
                                     {Gfid::reserved(100), Gfid::root(), name}, {});
    };
    const NameChange link(*opened, {{file, outer, "g"}});
    const NameChange move(*opened, {{outer, Gfid::root(), "b"}, {outer, Gfid::root(), "a"}});
    const NameChange unfinished = creation("new"), refused = creation("foreign"),
                     outdated = creation("data");
    std::filesystem::copy_file(record, record + ".saved");
  }
  std::filesystem::rename(record + ".saved", record);
  std::filesystem::create_hard_link(path("a/f"), path("a/g"));
  std::filesystem::rename(path("a"), path("b"));
  std::ofstream(path("new")).close();
  std::ofstream(path("data")) << "text";
  serve([] {});
  EXPECT_EQ(link_text(handle(outer)), directory_handle_text(Gfid::root(), "b"));
  EXPECT_EQ(xattr(handle(file), gfid2path(outer, "g").key), gfid2path(outer, "g").value);
  EXPECT_EQ(xattr(handle(file), pgfid_key(outer)), std::string({0, 0, 0, 2}));
  EXPECT_FALSE(exists(path("new")));
  EXPECT_TRUE(exists(path("foreign")) && exists(path("data")));
}

TEST_F(PosixCrashTest, ARemovedDirectoryMayBeMadeAgain) {
  Gfid gfid;
  serve([&] { gfid = mkdir(root(), "d")->gfid(); });
  ASSERT_EQ(::rmdir(path("d").c_str()), 0);  // the handle is left
  serve([&] {
    must(Mkdir{.loc = Loc::of(root(), "e"), .mode = 0755, .xdata = with_gfid(gfid)});
    EXPECT_EQ(link_text(handle(gfid)), directory_handle_text(Gfid::root(), "e"));
  });
}

TEST_F(PosixCrashTest, AListingDoesNotKeepALookupFromRepairingAHandle) {
  std::vector<Gfid> gfids;
  serve([&] { gfids = {create(root(), "f")->gfid(), mkdir(root(), "d")->gfid()}; });
  for (const Gfid& gfid : gfids) ASSERT_EQ(::unlink(handle(gfid).c_str()), 0);
  serve([&] {
    must(Readdirp{.fd = must(Opendir{.loc = Loc::of(root())}).fd});
    EXPECT_EQ(lookup(root(), "f").stat.nlink, 1u);
    lookup(root(), "d");
    for (const Gfid& gfid : gfids) EXPECT_TRUE(exists(handle(gfid)));
  });
}

TEST_F(PosixCrashTest, AHandleThatALookupByGfidMissesIsRepairedByName) {
  Gfid gfid;
  serve([&] { gfid = mkdir(root(), "d")->gfid(); });
  serve([&] {
    const InodePtr directory = inode_of(lookup(root(), "d").stat);
    ASSERT_EQ(::unlink(handle(gfid).c_str()), 0);
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(directory)}), Errno::noent);
    lookup(root(), "d");
    EXPECT_TRUE(exists(handle(gfid)));
  });
}

TEST_F(PosixCrashTest, AHandleWithoutANameDoesNotBlockItsGfid) {
  Gfid gfid;
  serve([&] { gfid = create(root(), "f")->gfid(); });
  ASSERT_EQ(::unlink(path("f").c_str()), 0);
  serve([&] { must(Create{.loc = Loc::of(root(), "f"), .mode = 0644, .xdata = with_gfid(gfid)}); });
  EXPECT_EQ(stat_of(handle(gfid)).st_ino, stat_of(path("f")).st_ino);
}

TEST_F(PosixCrashTest, AChangeRecordOutlivesAFailureToOpenItsFile) {
  Gfid gfid;
  serve([&] {
    const FdPtr fd = create(root(), "f");
    gfid = fd->gfid();
    write(fd, "old+torn");
  });
  {
    const Descriptor directory(::open(path(".glusterfs").c_str(), O_RDONLY | O_DIRECTORY));
    ChangeRecords records;
    ASSERT_EQ(records.open(directory.get()), Errno::ok);
    ChangeRecord append{.after = {1}, .offset = 3, .length = 3, .has_data = 1};
    ASSERT_EQ(records.write(gfid, append, {}), Errno::ok);
  }
  // A symbolic link in the place of the handle makes the open fail with ELOOP.
  std::filesystem::remove(handle(gfid));
  std::filesystem::create_symlink(path("f"), handle(gfid));
  serve([] {});
  EXPECT_EQ(stat_of(path("f")).st_size, 8);
  EXPECT_GT(::lgetxattr(handle(gfid).c_str(), "trusted.ec.synced", nullptr, 0), 0)
      << "it is marked";
  std::filesystem::remove(handle(gfid));
  std::filesystem::create_hard_link(path("f"), handle(gfid));
  serve([] {});
  EXPECT_EQ(stat_of(path("f")).st_size, 3);
}

/// Killed when a place had got its next owner, and not yet its record.
TEST_F(PosixCrashTest, APlaceTellsNothingOfWhoHadItBefore) {
  const std::string directory = path("records");
  ASSERT_EQ(::mkdir(directory.c_str(), 0700), 0);
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY);
  const Gfid first = Gfid::reserved(100), second = Gfid::reserved(101);
  {
    ChangeRecords records;
    records.open(fd);
    ChangeRecord record;
    ASSERT_EQ(records.write(first, record, {}), Errno::ok);
    records.remove(first);
  }
  const int places = ::open((directory + "/last-changes/places").c_str(), O_RDWR);
  ASSERT_EQ(::pwrite(places, second.bytes.data(), 16, 0), 16);
  ::close(places);
  ChangeRecords records;
  records.open(fd);
  ::close(fd);
  EXPECT_EQ(records.all(), std::vector{second});
  std::vector<std::byte> saved;
  EXPECT_FALSE(records.read(second, saved));
}

/// Every fop of this process may be the last: a killed child leaves a brick that a second one
/// serves without a lost or half-made object.
TEST_F(PosixCrashTest, AKilledBrickIsServedAgain) {
  for (int round = 0; round < 5; ++round) {
    const pid_t child = ::fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
      serve([&] {
        for (int i = 0;; ++i) {
          const std::string name = "f" + std::to_string(i % 50);
          (void)send(Create{.loc = Loc::of(root(), name),
                            .flags = O_CREAT | O_RDWR,
                            .mode = 0644,
                            .xdata = with_gfid(fresh())});
          (void)send(Rename{.from = Loc::of(root(), name),
                            .to = Loc::of(root(), "g" + std::to_string(i % 7))});
          (void)send(Unlink{.loc = Loc::of(root(), "g" + std::to_string(i % 3))});
        }
      });
      ::_exit(0);
    }
    ::usleep(150'000);
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
    serve([&] {
      this_fiber::sleep_for(std::chrono::milliseconds(1100));
      const FdPtr dir = must(Opendir{.loc = Loc::of(root())}).fd;
      for (const DirEntry& entry : must(Readdir{.fd = dir, .size = 65536}).entries) {
        if (entry.name[0] == '.') continue;
        const Lookup::Reply found = lookup(root(), entry.name, with_gfid(fresh()));
        EXPECT_EQ(stat_of(handle(found.stat.gfid)).st_ino, stat_of(path(entry.name)).st_ino);
        EXPECT_EQ(found.stat.nlink, 1u) << entry.name;
      }
    });
  }
}

}  // namespace
}  // namespace ashlar::posix
