// Delegations when a brick differs from the others, or changes something that no client asked for.
#include <sys/xattr.h>

#include <array>
#include <filesystem>
#include <string>
#include <vector>

#include "volume_test.h"

namespace ashlar::delegation_test {
namespace {

using NameList = std::vector<std::string>;

class LostCopyTest : public VolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// Each of the first three bricks has lost one file, and the end of another.
  void damage(const std::function<void()>& body) {
    run(GetParam(), [&] {
      App writer = mount("writer", "off");
      writer.mkdir(writer.name("d"));
      for (const std::string& name : all) writer.create(writer.name("d/" + name), content);
      unmount(writer);
      for (std::size_t i = 0; i < 3; ++i) {
        const std::string base = volume.bricks[i].path + "/d/";
        std::filesystem::remove(base + all[i]);
        std::filesystem::resize_file(base + all[3 + i], 512);
      }
      body();
    });
  }
  const NameList all = {"gone0", "gone1", "gone2", "short0", "short1", "short2"};
  const std::string content = std::string(20000, 'x');
};
INSTANTIATE_TEST_SUITE_P(Layouts, LostCopyTest, testing::Values("replica3", "4+2"));

TEST_P(LostCopyTest, NoSingleBrickFillsADelegation) {
  damage([&] {
    App app = mount("app");
    for (int round = 0; round < 2; ++round) {
      EXPECT_EQ(app.names("d"), all);
      for (const std::string& name : all) EXPECT_TRUE(app.read("d/" + name) == content) << name;
      this_fiber::sleep_for(61s);
    }
  });
}

TEST_P(LostCopyTest, WithChecksumsNoSingleBrickDecidesANameWithoutDelegationsEither) {
  volume.options["features.bitrot"] = "on";
  damage([&] {
    App prober = mount("prober", "off");
    const InodePtr directory = prober.at("d").inode;
    // The client holds the directory's lock after a change, and expects names to be absent.
    prober.mkdir(Loc::of(directory, "new"));
    for (const char* name : {"gone0", "gone1"}) {
      EXPECT_FALSE(prober.attempt(Lookup{.loc = Loc::of(directory, "absent")}));
      EXPECT_TRUE(prober.attempt(Lookup{.loc = Loc::of(directory, name)})) << name;
    }
    prober.send(Rmdir{.loc = Loc::of(directory, "new")});
    for (std::size_t i = 0; i < 3; ++i)
      std::filesystem::remove(volume.bricks[i].path + "/d/" + all[i]);
    App app = mount("app", "off");
    EXPECT_EQ(app.names("d"), all);
    for (const DirEntry& entry : app.list(app.at("d").inode))
      EXPECT_EQ(entry.stat.size, content.size()) << entry.name;
  });
}

using BrickChangeTest = VolumeTest;

TEST_F(BrickChangeTest, AListingOmitsRemovedNamesAfterARecall) {
  run("1", [&] {
    App other = mount("other", "off"), holder = mount("holder");
    const InodePtr made = other.mkdir(other.name("d"));
    for (int i = 0; i < 20; ++i) other.create(Loc::of(made, std::to_string(i)), "x");
    this_fiber::sleep_for(5s);
    const Loc directory = holder.at("d");
    holder.list(directory.inode);
    for (int i = 0; i < 10; ++i)
      holder.send(Unlink{.loc = Loc::of(directory.inode, std::to_string(2 * i))});
    const FdPtr fd = holder.send(Opendir{.loc = directory}).fd;
    auto page = holder.send(Readdirp{.fd = fd, .size = 700}).entries;
    other.chmod(made, 0700);
    EXPECT_GT(counter(holder, "recalls"), 0u);
    std::size_t count = 0;
    while (!page.empty()) {
      count += page.size();
      page = holder.send(Readdirp{.fd = fd, .offset = page.back().d_off, .size = 700}).entries;
    }
    EXPECT_EQ(count, 12u);
  });
}

/// Each change then advances the ctime of every copy that it reaches by a nanosecond.
TEST_F(BrickChangeTest, TheCtimeOfADirectoryIsRightAfterTheClockHasGoneBack) {
  run("2", [&] {
    App holder = mount("holder");
    const InodePtr directory = holder.mkdir(holder.name("d"));
    lane.shift_clock(-1h);
    for (int i = 0; i < 8; ++i) {
      const Loc from = Loc::of(directory, fmt::format("a{}", i));
      const Loc to = Loc::of(directory, fmt::format("b{}", i));
      holder.create(from, "x");
      holder.send(Rename{.from = from, .to = to});
      for (const InodePtr& listed : {holder.root(), directory}) holder.list(listed);
      holder.stat("d");
      holder.send(Unlink{.loc = to});
      Lookup uncached{.loc = Loc::of(holder.root(), "d")};
      uncached.xdata.set_int(DictKey("test.uncached"), 1);
      const FileTime cached = holder.stat("d").ctime;
      EXPECT_EQ(cached.nsec, holder.send(uncached).stat.ctime.nsec) << i;
    }
    EXPECT_GT(counter(holder, "grants"), 0U);
  });
}

TEST_F(BrickChangeTest, ABrickAdmitsAGraphWithANewReplicaOnlyWhenItKnowsThatReplica) {
  bool has_volfile = false;
  adapt_brick = [&](GraphSpec& spec) {
    const bool is_late = !has_volfile && spec.front().options["directory"] == volume.bricks[0].path;
    OptionMap& options = spec.back().options;
    options["ashlar.generation"] = is_late ? "1-a" : "2-b";
    std::string& replicas = options["ashlar.replicas"];
    if (is_late) replicas.erase(replicas.rfind(','));
  };
  adapt_client = [](GraphSpec& spec) {
    for (XlatorSpec& one : spec)
      if (one.type == "protocol/client") one.options["ashlar.generation"] = "2-b";
  };
  run("replica3", [&] {
    App app = mount("app", "off");
    app.mkdir(app.name("before"));
    EXPECT_FALSE(std::filesystem::exists(volume.bricks[0].path + "/before"));
    has_volfile = true;
    set_brick_option("storage.reserve", "0");
    this_fiber::sleep_for(1s);
    app.mkdir(app.name("after"));
    EXPECT_TRUE(std::filesystem::exists(volume.bricks[0].path + "/after"));
  });
}

/// A set grows from two replicas to three. Its clients send no generation, like those of GlusterFS.
class OlderClientTest : public VolumeTest {
 public:
  OlderClientTest() {
    adapt_brick = [&](GraphSpec& spec) {
      OptionMap& options = spec.back().options;
      options["ashlar.generation"] = has_grown ? "2-b" : "1-a";
      if (!has_grown) options["ashlar.replicas"] = "v-client-0,v-client-1";
    };
    adapt_client = [&](GraphSpec& spec) {
      if (!has_grown) std::erase_if(spec, [](const auto& one) { return one.name == "v-client-2"; });
      for (XlatorSpec& one : spec) {
        one.options.erase("ashlar.generation");
        if (has_grown) continue;
        std::erase(one.children, "v-client-2");
        for (const char* key : {"afr-pending-xattr", "spare-bricks"}) one.options.erase(key);
      }
    };
  }
  void restart_bricks() {
    for (std::size_t brick = 0; brick < 3; ++brick) {
      stop_brick(brick);
      start_brick(brick);
      this_fiber::sleep_for(20s);
    }
  }
  bool is_write_blamed(App& app, const std::string& name) {
    app.create(app.name(name), "data");
    this_fiber::sleep_for(3s);
    const std::string path = volume.bricks[0].path + "/" + name;
    std::array<std::uint32_t, 3> counters{};
    return ::getxattr(path.c_str(), "trusted.afr.v-client-2", &counters, sizeof counters) > 0 &&
           counters[0] != 0;
  }

  bool has_grown = false;
};

TEST_F(OlderClientTest, ANewReplicaIsBlamedAfterTheBricksRestart) {
  run("replica3", [&] {
    App outdated = mount("outdated", "off");
    EXPECT_FALSE(is_write_blamed(outdated, "before"));
    has_grown = true;
    set_brick_option("storage.reserve", "0");
    EXPECT_TRUE(is_write_blamed(outdated, "grown"));
    restart_bricks();
    EXPECT_TRUE(is_write_blamed(outdated, "restarted"));
  });
}

TEST_F(OlderClientTest, ANewReplicaIsBlamedByABrickThatLearnsOfItAtItsStart) {
  run("replica3", [&] {
    App outdated = mount("outdated", "off");
    has_grown = true;
    restart_bricks();
    EXPECT_TRUE(is_write_blamed(outdated, "f"));
  });
}

TEST_F(OlderClientTest, ANewReplicaIsNotBlamedForAClientThatKnowsIt) {
  run("replica3", [&] {
    has_grown = true;
    set_brick_option("storage.reserve", "0");
    App current = mount("current", "off");
    EXPECT_FALSE(is_write_blamed(current, "grown"));
    restart_bricks();
    EXPECT_FALSE(is_write_blamed(current, "restarted"));
  });
}

/// The brick restarts with a newer volfile, so the client's graph is outdated when it reconnects.
/// No next graph arrives that could find out whether the creation has taken effect.
TEST_F(BrickChangeTest, AnOutdatedGraphReportsALoggedCreationWhoseConnectionBroke) {
  std::string generation = "1-a";
  adapt_brick = [&](GraphSpec& spec) { spec.back().options["ashlar.generation"] = generation; };
  adapt_client = [](GraphSpec& spec) {
    for (XlatorSpec& one : spec) {
      if (one.type != "protocol/client") continue;
      one.options["ashlar.generation"] = "1-a";
      one.options["ashlar.reconnect-wait"] = "0";
      one.options["ashlar.is-switching"] = one.options["ashlar.keeps-sets"] = "on";
    }
  };
  run("1", [&] {
    App app = mount("app", "write");
    const InodePtr directory = app.mkdir(app.name("d"));
    app.create(Loc::of(directory, "first"), "data");
    this_fiber::sleep_for(3s);
    // An idle client reads the directory's size from the bricks again, and renews its lease.
    for (int i = 0; i < 2; ++i) app.send(Stat{.loc = Loc::of(directory)});
    this_fiber::sleep_for(2 * round_trip);
    ASSERT_EQ(time_of([&] { app.create(Loc::of(directory, "f"), "data"); }), 0s);
    const std::string path = volume.bricks[0].path + "/d/f";
    for (int i = 0; i < 1000 && !std::filesystem::exists(path); ++i) this_fiber::sleep_for(1ms);
    stop_brick(0);
    generation = "2-b";
    start_brick(0);
    this_fiber::sleep_for(70s);
    EXPECT_EQ(counter(app, "failed-changes"), 1U);
    std::error_code missing;
    EXPECT_EQ(std::filesystem::file_size(path, missing), 4U);
    EXPECT_EQ(app.error_of("absent"), Errno::notconn);
  });
}

TEST_F(BrickChangeTest, ANewOwnerOfTheRootIsSeenAndHasItsRights) {
  run("replica3", [&] {
    App app = mount("app");
    app.uid = 36;
    app.list(app.root());
    set_brick_option("storage.owner-uid", "36");
    this_fiber::sleep_for(round_trip);
    EXPECT_EQ(app.send(Stat{.loc = Loc::of(app.root())}).stat.uid, 36u);
    app.mkdir(app.name("d"));
  });
}

TEST_F(BrickChangeTest, TheTrashAndItsFilesAreSeenAtOnce) {
  run("1", [&] {
    App other = mount("other", "off"), holder = mount("holder");
    const InodePtr directory = other.mkdir(other.name("d"));
    for (const char* name : {"a", "b", "c"}) other.create(Loc::of(directory, name), "x");
    this_fiber::sleep_for(5s);
    holder.list(holder.root());
    set_brick_option("features.trash", "on");
    this_fiber::sleep_for(round_trip);
    const auto held_names = [&](const std::string& path) {
      this_fiber::sleep_for(61s);
      return holder.names(path).size();
    };
    EXPECT_EQ(holder.error_of(".trashcan"), Errno::ok);
    EXPECT_EQ(held_names(".trashcan"), 0u);
    other.send(Unlink{.loc = other.name("d/a")});
    EXPECT_EQ(holder.names(".trashcan"), NameList{"d"});
    EXPECT_EQ(held_names(".trashcan/d"), 1u);
    other.send(Unlink{.loc = other.name("d/b")});
    EXPECT_EQ(holder.names(".trashcan/d").size(), 2u);
    EXPECT_EQ(held_names(".trashcan/d"), 2u);
    holder.send(Unlink{.loc = holder.name("d/c")});
    EXPECT_EQ(holder.names(".trashcan/d").size(), 3u);
    other.create(other.name("d/cut"), "x");
    EXPECT_EQ(held_names(".trashcan/d"), 3u);
    other.send(Truncate{.loc = other.at("d/cut")});
    EXPECT_EQ(holder.names(".trashcan/d").size(), 4u);
  });
}

TEST_F(BrickChangeTest, ACommitByWormShowsTheEndOfTheRetention) {
  volume.options["features.worm-file-level"] = "on";
  volume.options["features.auto-commit-period"] = "20";
  run("1", [&] {
    App other = mount("other", "off"), holder = mount("holder");
    other.create(other.name("f"), "x");
    this_fiber::sleep_for(30s);
    holder.list(holder.root());
    const FileTime before = holder.stat("f").atime;
    EXPECT_FALSE(other.attempt(Open{.loc = other.at("f"), .flags = O_WRONLY}));
    EXPECT_GT(holder.stat("f").atime, before);
  });
}

/// tmpfs limits the number of xattrs as little as XFS does.
TEST_F(BrickChangeTest, XattrNamesAreLimitedAndAFileBeyondTheLimitKeepsItsXattrs) {
  run("1", [&] {
    App app = mount("app", "write");
    app.mkdir(app.name("d"));
    for (const char* path : {"d/f", "d/old"}) app.create(app.name(path), "x");
    const auto name_of = [](int i) {
      return "user." + std::to_string(1000 + i) + std::string(240, 'x');
    };
    const auto set = [&](const std::string& path, int i) {
      Setxattr op{.loc = app.at(path)};
      op.dict.set_bytes(DictKey(name_of(i)), "v");
      const auto reply = app.attempt(op);
      return reply ? Errno::ok : reply.error().code;
    };
    int count = 0;
    while (count < 300 && set("d/f", count) == Errno::ok) ++count;
    EXPECT_LE(count * 250, 60 << 10);
    EXPECT_EQ(set("d/f", count), Errno::nospc);
    EXPECT_EQ(set("d/f", 0), Errno::ok);
    app.send(Fsyncdir{.fd = app.send(Opendir{.loc = app.at("d")}).fd});
    const std::string old = volume.bricks[0].path + "/d/old";
    for (int i = 0; i < 300; ++i)
      if (::setxattr(old.c_str(), name_of(i).c_str(), "v", 1, 0) != 0) return;  // as on ext4
    unmount(app);
    App reader = mount("reader");
    reader.names("d");
    const Getxattr get{.loc = reader.at("d/old"), .name_ = name_of(299)};
    EXPECT_EQ(reader.send(get).dict.get_bytes(get.name_), "v");
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
