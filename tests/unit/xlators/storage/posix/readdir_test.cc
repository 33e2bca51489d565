#include <algorithm>
#include <set>

#include "core/runtime/sim_lane.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

class PosixReaddirTest : public PosixTest {
 public:
  FdPtr open_dir(const InodePtr& inode) { return must(Opendir{.loc = Loc::of(inode)}).fd; }
  static const DirEntry* find(const std::vector<DirEntry>& entries, std::string_view name) {
    auto found = std::ranges::find(entries, name, &DirEntry::name);
    return found == entries.end() ? nullptr : &*found;
  }
};

TEST_F(PosixReaddirTest, TheRootHidesThePrivateDirectory) {
  serve([&] {
    create(root(), "f");
    const auto reply = must(Readdir{.fd = open_dir(root()), .size = 65536});
    // GlusterFS's sharding lists so.
    const FdPtr anonymous = Fd::anonymous(root(), O_RDONLY);
    EXPECT_EQ(must(Readdir{.fd = anonymous, .size = 65536}).entries.size(), reply.entries.size());
    EXPECT_EQ(must(Readdirp{.fd = anonymous, .size = 65536}).entries.size(), reply.entries.size());
    EXPECT_TRUE(reply.at_end);
    std::set<std::string> names;
    for (const DirEntry& entry : reply.entries) names.insert(entry.name);
    EXPECT_EQ(names, (std::set<std::string>{".", "..", "f"}));
    EXPECT_EQ(find(reply.entries, "f")->d_ino, stat_of(path("f")).st_ino);
    EXPECT_EQ(find(reply.entries, "f")->d_type, std::uint32_t{DT_REG});
  });
}

TEST_F(PosixReaddirTest, AListingForHealRestoresTheHandleOfADirectory) {
  serve([&] {
    const Gfid gfid = mkdir(root(), "d")->gfid();
    graph->inodes().forget(gfid);
    ASSERT_TRUE(std::filesystem::remove(handle(gfid)));
    call.pid = pids::self_heal;
    must(Readdirp{.fd = open_dir(root()), .size = 65536});
    EXPECT_TRUE(std::filesystem::is_symlink(handle(gfid)));
  });
}

/// Each reply has room for one entry, so one that is removed meanwhile would leave it empty.
TEST_F(PosixReaddirTest, AnEntryThatIsRemovedMeanwhileIsListedWithAttributesOrNotAtAll) {
  SimLane lane(1);
  lane.spawn([&] {
    ASSERT_TRUE(start(lane));
    for (int round = 0; round < 40; ++round) {
      const std::string name = "d" + std::to_string(round);
      const InodePtr directory = mkdir(root(), name);
      for (const char* file : {"a", "removed", "z"}) create(directory, file);
      Readdirp op{.fd = open_dir(directory), .size = 300};
      Nursery beside;
      beside.spawn([&] {
        this_fiber::sleep_for(std::chrono::microseconds(25 * round));
        EXPECT_TRUE(std::filesystem::remove(path(name + "/removed")));
      });
      std::set<std::string> seen;
      for (auto reply = must(op); !reply.entries.empty(); reply = must(op)) {
        const DirEntry& entry = reply.entries.back();
        EXPECT_TRUE(entry.stat.is_valid() || entry.name == "..") << round;
        seen.insert(entry.name);
        op.offset = entry.d_off;
      }
      beside.join();
      EXPECT_TRUE(seen.contains("a") && seen.contains("z")) << round;
    }
    stop();
    lane.stop();
  });
  lane.run();
}

TEST_F(PosixReaddirTest, SmallPiecesMakeTheWholeDirectory) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    std::set<std::string> expected{".", ".."};
    for (int i = 0; i < 700; ++i) {
      const std::string name = "a-rather-long-name-" + std::to_string(i);
      std::filesystem::create_directory(path("d/" + name));
      expected.insert(name);
    }
    const FdPtr fd = open_dir(dir);
    std::multiset<std::string> seen;
    std::uint64_t offset = 0;
    int calls = 0;
    for (bool at_end = false; !at_end && calls < 1000; ++calls) {
      const auto reply = must(Readdir{.fd = fd, .offset = offset, .size = 2000});
      at_end = reply.at_end;
      EXPECT_TRUE(at_end || !reply.entries.empty());
      EXPECT_LE(reply.entries.size(), 9u);
      for (const DirEntry& entry : reply.entries) {
        seen.insert(entry.name);
        EXPECT_LT(entry.d_off, 1ull << 63);
        offset = entry.d_off;
      }
    }
    EXPECT_EQ(seen, (std::multiset<std::string>(expected.begin(), expected.end())));
    const auto again = must(Readdir{.fd = fd, .offset = offset, .size = 2000});
    EXPECT_TRUE(again.at_end);
    EXPECT_TRUE(again.entries.empty());
    EXPECT_EQ(must(Readdir{.fd = fd, .offset = 0, .size = 2000}).entries.size(), 8u);
    EXPECT_EQ(error_of(Readdir{.fd = fd, .offset = ~0ull, .size = 2000}), Errno::inval);
    EXPECT_TRUE(must(Readdir{.fd = fd, .size = 10}).entries.empty()) << "there is no minimum";
  });
}

TEST_F(PosixReaddirTest, ANewReadingSeesNewNames) {
  serve([&] {
    const FdPtr fd = open_dir(root());
    must(Readdir{.fd = fd, .size = 65536});
    create(root(), "f");
    EXPECT_NE(find(must(Readdir{.fd = fd, .size = 65536}).entries, "f"), nullptr);
  });
}

TEST_F(PosixReaddirTest, ReaddirpCarriesAttributesAndXattrs) {
  Gfid file, dir;
  serve([&] {
    file = create(root(), "f")->gfid();
    dir = mkdir(root(), "d")->gfid();
    must(Symlink{.loc = Loc::of(root(), "l"), .linkname = "f", .xdata = with_gfid(fresh())});
    ::setxattr(path("f").c_str(), "user.a", "1", 1, 0);
  });
  for (const bool is_known : {false, true}) {
    serve([&] {
      if (is_known) {
        lookup(root(), "f");
        lookup(root(), "d");
      }
      Dict xdata;
      xdata.set_int(DictKey("user.a"), 0);
      xdata.set_int(keys::open_fd_count, 0);
      const auto reply = must(Readdirp{.fd = open_dir(root()), .size = 65536, .xdata = xdata});
      EXPECT_TRUE(reply.at_end);
      const DirEntry* entry = find(reply.entries, "f");
      ASSERT_NE(entry, nullptr);
      EXPECT_EQ(entry->stat.gfid, file);
      EXPECT_EQ(entry->d_ino, file.ino());
      EXPECT_EQ(entry->dict.get_bytes("user.a"), "1");
      EXPECT_EQ(entry->dict.get_int(keys::open_fd_count), 0);
      EXPECT_EQ(find(reply.entries, "d")->stat.gfid, dir);
      EXPECT_TRUE(find(reply.entries, "l")->stat.is_link());
      EXPECT_EQ(find(reply.entries, ".")->stat.gfid, Gfid::root());
    });
  }
}

TEST_F(PosixReaddirTest, ManyEntriesAreLookedAtInThePool) {
  serve([&] {
    for (int i = 0; i < 100; ++i) create(root(), "f" + std::to_string(i));
    const auto reply = must(Readdirp{.fd = open_dir(root()), .size = 131072});
    EXPECT_EQ(reply.entries.size(), 102u);
    for (const DirEntry& entry : reply.entries)
      EXPECT_TRUE(entry.name == ".." || entry.stat.is_valid()) << entry.name;
  });
}

TEST_F(PosixReaddirTest, EntriesWithoutAGfidHaveNoAttributes) {
  serve([&] {
    std::filesystem::create_directory(path("raw"));
    const auto reply = must(Readdirp{.fd = open_dir(root()), .size = 65536});
    ASSERT_NE(find(reply.entries, "raw"), nullptr);
    EXPECT_EQ(find(reply.entries, "raw")->stat, Iatt{});
  });
}

TEST_F(PosixReaddirTest, DirectoriesMayBeFilteredOut) {
  serve([&] {
    create(root(), "f");
    mkdir(root(), "d");
    Dict xdata;
    xdata.set_int(keys::readdir_filter_directories, 1);
    const auto reply = must(Readdirp{.fd = open_dir(root()), .size = 65536, .xdata = xdata});
    ASSERT_EQ(reply.entries.size(), 1u);
    EXPECT_EQ(reply.entries[0].name, "f");
  });
}

TEST_F(PosixReaddirTest, AncestryIsTheWayFromTheRoot) {
  options["update-link-count-parent"] = "on";
  serve([&] {
    const InodePtr a = mkdir(root(), "a"), b = mkdir(a, "b");
    const FdPtr file = create(b, "f");
    Dict xdata;
    xdata.set_int(DictKey("glusterfs.ancestry.dentry"), 1);
    const auto of_dir = must(Readdirp{.fd = open_dir(b), .size = 65536, .xdata = xdata});
    ASSERT_EQ(of_dir.entries.size(), 3u);
    EXPECT_EQ(of_dir.entries[0].name, "/");
    EXPECT_EQ(of_dir.entries[1].name, "a");
    EXPECT_EQ(of_dir.entries[2].stat.gfid, b->gfid());
    const auto of_file = must(Readdirp{.fd = file, .size = 65536, .xdata = xdata});
    ASSERT_EQ(of_file.entries.size(), 4u);
    EXPECT_EQ(of_file.entries[3].name, "f");
  });
}

}  // namespace
}  // namespace ashlar::posix
