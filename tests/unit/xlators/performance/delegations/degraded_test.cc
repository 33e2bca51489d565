// Read delegations while a brick is down, stale or unverified.
#include <string>

#include "protocol/keys.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class DegradedTest : public TappedVolumeTest {
 public:
  void SetUp() override {
    TappedVolumeTest::SetUp();
    volume.options["performance.quick-read"] = "off";
    // The first brick is read unless it is known to be stale.
    volume.options["cluster.read-subvolume-index"] = "0";
    adapt_brick = [this](GraphSpec& spec) {
      auto& index = *std::ranges::find(spec, "features/index", &XlatorSpec::type);
      index.options["mount-id"] = "boot-" + std::to_string(boots_);
      index.options["record-clean-stop"] = "off";
    };
  }

  /// layout  as for run(), or "arbiter"
  void run_layout(const std::string& layout, const std::function<void()>& body) {
    volume.arbiter = layout == "arbiter" ? 1 : 0;
    run(layout == "arbiter" ? "replica3" : layout, body);
  }
  /// No self-heal daemon runs, so the brick stays unverified.
  void make_unverified(std::size_t brick) {
    stop_brick(brick);
    ++boots_;
    start_brick(brick);
    this_fiber::sleep_for(10s);
    Call call{.pid = pids::self_heal};
    Getxattr ask{.loc = Loc::of(brick_graph(brick)->inodes().root()),
                 .name_ = std::string(recovery_keys::unverified_since.text)};
    ASSERT_TRUE(brick_graph(brick)->find("v-index")->fop(call, ask));
  }
  void set_reachable(const std::string& client, std::size_t brick, bool is_reachable) {
    const std::string link = volume.bricks[brick].host + "@" + client;
    network.refuse(link, !is_reachable);
    network.cut(link);
    this_fiber::sleep_for(10s);
  }
  /// Lists the directory d, and returns whether the cache then knows its absent names.
  bool can_cache(App& app) {
    this_fiber::sleep_for(61s);  // the longest pause after a refusal
    const InodePtr directory = app.at("d").inode;
    app.list(directory);
    const auto miss = [&] { EXPECT_FALSE(app.attempt(Lookup{.loc = Loc::of(directory, "no")})); };
    return time_of(miss) == 0s;
  }
  /// Every third file is written again.
  static void change_some(App& writer, int files) {
    for (int i = 0; i < files; i += 3) writer.overwrite("d/f" + std::to_string(i), "changed");
  }
  /// Expects the state after change_some().
  static void read_all(App& reader, std::size_t files) {
    const auto check = [&](const Loc& loc, const Iatt& stat) {
      const std::string expected = std::stoi(loc.name.substr(1)) % 3 == 0 ? "changed" : "x";
      EXPECT_EQ(stat.size, expected.size()) << loc.name;
      EXPECT_EQ(reader.read(loc), expected) << loc.name;
    };
    EXPECT_EQ(reader.walk(reader.at("d").inode, check), files);
  }
  /// The taps do not count the renewals of leases, of which each brick gets one.
  void expect_cheap_second_read(App& reader, std::size_t files) {
    read_all(reader, files);
    const Requests again = requests_of(reader, [&] { read_all(reader, files); });
    EXPECT_LE(again.total(), volume.bricks.size()) << again.text();
  }

 private:
  int boots_ = 0;
};

class DegradedLayoutTest : public DegradedTest, public testing::WithParamInterface<const char*> {
 public:
  /// Only the volume of two sets has as many files as make the test slow.
  static int files() { return std::string(GetParam()) == "2x3" ? 500 : 12; }
};
INSTANTIATE_TEST_SUITE_P(Layouts, DegradedLayoutTest,
                         testing::Values("replica3", "arbiter", "2x3", "4+2"));

TEST_P(DegradedLayoutTest, FilesAreCachedWhileABrickIsDownOrStaleOrUnverified) {
  run_layout(GetParam(), [&] {
    App writer = mount("writer", "off");
    fill(writer, "d", files());
    this_fiber::sleep_for(3s);
    stop_brick(0);
    change_some(writer, files());
    App reader = mount("reader");
    expect_cheap_second_read(reader, files());
    writer.overwrite("d/f0", "another");
    EXPECT_EQ(reader.read("d/f0"), "another");
    writer.overwrite("d/f0", "changed");
    this_fiber::sleep_for(3s);
    // Disperse heals a stale fragment when it looks the file up, which recalls the delegation.
    const auto expect_cached_after_heal = [&] {
      read_all(reader, files());
      this_fiber::sleep_for(61s);
      expect_cheap_second_read(reader, files());
    };
    start_brick(0);
    this_fiber::sleep_for(10s);
    expect_cached_after_heal();
    make_unverified(0);
    expect_cached_after_heal();
  });
}

TEST_F(DegradedTest, TheLinkCountOfABrickThatHasMissedALinkIsNotCached) {
  run_layout("arbiter", [&] {
    App writer = mount("writer", "off");
    fill(writer, "d", 1);
    const InodePtr elsewhere = writer.mkdir(writer.name("e"));
    this_fiber::sleep_for(3s);
    set_reachable("writer", 0, false);
    writer.send(Link{.from = writer.at("d/f0"), .to = Loc::of(elsewhere, "link")});
    this_fiber::sleep_for(3s);
    stop_brick(1);
    App reader = mount("reader");
    reader.list(reader.at("d").inode);
    EXPECT_EQ(reader.stat("d/f0").nlink, 2U);
    EXPECT_TRUE(can_cache(reader));
  });
}

TEST_F(DegradedTest, OnlyTheEntriesThatNeedHealAreLookedUp) {
  run("replica3", [&] {
    App writer = mount("writer", "off");
    fill(writer, "d", 30);
    this_fiber::sleep_for(3s);
    stop_brick(2);
    const auto lookups_of_a_listing = [&](const std::string& client) {
      App reader = mount(client);
      const InodePtr directory = reader.inode(writer.stat("d"));
      reader.send(Lookup{.loc = Loc::of(directory)});
      return requests_of(reader, [&] { reader.list(directory); }).of("lookup");
    };
    EXPECT_EQ(lookups_of_a_listing("first"), 0u);
    change_some(writer, 6);
    const std::size_t lookups = lookups_of_a_listing("second");  // of two files on two bricks
    EXPECT_GE(lookups, 4u);
    EXPECT_LE(lookups, 8u);
  });
}

/// As a compiler does that searches 24 directories for each of 40 headers.
TEST_F(DegradedTest, ACompilerWaitsAtMostTwiceAsOftenWhileABrickIsDown) {
  constexpr int headers = 40, directories = 24;
  const auto compile = [](App& app) {
    for (int header = 0; header < headers; ++header) {
      for (int place = 0; place < directories; ++place) {
        const auto directory = app.attempt(Lookup{.loc = app.name(fmt::format("i/{}", place))});
        if (!directory) continue;
        const Loc name = Loc::of(app.inode(directory->stat), fmt::format("{}.h", header));
        if (app.attempt(Lookup{.loc = name}) && app.read(name) == "header") break;
        EXPECT_LT(place, directories - 2);
      }
    }
  };
  run("2x3", [&] {
    App writer = mount("writer", "off");
    writer.mkdir(writer.name("i"));
    for (int place = 0; place < directories; place += 2)
      writer.mkdir(writer.name(fmt::format("i/{}", place)));
    for (int header = 0; header < headers; ++header)
      writer.create(writer.name(fmt::format("i/{}/{}.h", 2 * header % directories, header)),
                    "header");
    const auto waits_of_a_new_client = [&](const std::string& name) {
      App app = mount(name);
      std::vector<std::int64_t> waits(5);
      for (std::int64_t& one : waits) {
        this_fiber::sleep_for(5s);  // the leases run out
        one = time_of([&] { compile(app); }) / round_trip;
      }
      RecordProperty(name, fmt::format("{}", waits));
      unmount(app);
      return waits;
    };
    const auto healthy = waits_of_a_new_client("healthy");
    stop_brick(0);
    for (int header = 0; header < headers; header += 3)
      writer.overwrite(fmt::format("i/{}/{}.h", 2 * header % directories, header), "header");
    const auto degraded = waits_of_a_new_client("degraded");
    EXPECT_LE(degraded.front(), 2 * healthy.front());
    EXPECT_LE(degraded.back(), 2 * healthy.back());
  });
}

TEST_F(DegradedTest, AClientThatReachesAnotherPairOfBricksRecallsTheDelegation) {
  run("replica3", [&] {
    App writer = mount("writer", "off"), reader = mount("reader");
    fill(writer, "d", 2);
    set_reachable("reader", 2, false);
    set_reachable("writer", 0, false);
    for (const char* text : {"one", "three"}) {
      ASSERT_TRUE(can_cache(reader));
      reader.read("d/f0");
      writer.overwrite("d/f0", text);
      EXPECT_EQ(reader.read("d/f0"), text);
    }
    EXPECT_GE(counter(reader, "recalls"), 2u);
  });
}

/// The first brick has the file in another directory, so it would not recall the delegation for it.
TEST_F(DegradedTest, ABrickThatHasMissedARenameIntoTheDirectoryDoesNotCount) {
  run("replica3", [&] {
    App writer = mount("writer", "off"), reader = mount("reader");
    fill(writer, "d", 1);
    fill(writer, "e", 1);
    set_reachable("writer", 0, false);
    writer.send(Rename{.from = Loc::of(writer.at("e").inode, "f0", writer.at("e/f0").inode),
                       .to = Loc::of(writer.at("d").inode, "f0", writer.at("d/f0").inode)});
    const FdPtr fd = writer.send(Open{.loc = writer.at("d/f0"), .flags = O_WRONLY}).fd;
    set_reachable("reader", 2, false);
    const InodePtr directory = reader.inode(writer.stat("d"));
    reader.send(Lookup{.loc = Loc::of(directory)});
    const FdPtr listing = reader.send(Opendir{.loc = Loc::of(directory)}).fd;
    const Requests requests = requests_of(reader, [&] {
      EXPECT_EQ(reader.send(Readdirp{.fd = listing, .size = 4096}).entries.size(), 3u);
    });
    EXPECT_EQ(counter(reader, "directories"), 0u) << requests.text();
    EXPECT_EQ(counter(reader, "recalls"), 0u);
  });
}

TEST_F(DegradedTest, ABrickThatReturnsEndsTheDelegationsAndHealRecallsThem) {
  run("replica3", [&] {
    App writer = mount("writer", "off"), reader = mount("reader");
    fill(writer, "d", 1);
    stop_brick(0);
    writer.overwrite("d/f0", "changed");
    ASSERT_TRUE(can_cache(reader));
    start_brick(0);
    this_fiber::sleep_for(10s);
    EXPECT_EQ(counter(reader, "directories"), 0u);
    ASSERT_TRUE(can_cache(reader));
    EXPECT_EQ(reader.read("d/f0"), "changed");
    const std::uint64_t recalls = counter(reader, "recalls");
    volume.options["cluster.data-self-heal"] = "on";
    mount("healer", "off").read("d/f0");
    this_fiber::sleep_for(10s);
    EXPECT_EQ(reader.read("d/f0"), "changed");
    EXPECT_GT(counter(reader, "recalls"), recalls);
  });
}

TEST_F(DegradedTest, AQuorumThatDoesNotNeedTheGrantingBricksEndsTheDelegations) {
  run("replica3", [&] {
    App reader = mount("reader");
    fill(reader, "d", 1);
    stop_brick(2);
    const auto can_cache_with = [&](const std::string& type, const std::string& count) {
      volume.options["cluster.quorum-type"] = type;
      volume.options["cluster.quorum-count"] = count;
      EXPECT_TRUE(reader.graph().reconfigure(client_spec("reader")).value_or(false));
      EXPECT_EQ(counter(reader, "directories"), 0u);
      return can_cache(reader);
    };
    EXPECT_TRUE(can_cache(reader));
    EXPECT_FALSE(can_cache_with("none", "1"));
    EXPECT_TRUE(can_cache_with("fixed", "2"));
    EXPECT_FALSE(can_cache_with("fixed", "1"));
  });
}

TEST_F(DegradedTest, AWriteDelegationNeedsEveryBrick) {
  run("replica3", [&] {
    App holder = mount("holder", "write");
    stop_brick(2);
    this_fiber::sleep_for(1s);
    fill(holder, "d", 5);
    EXPECT_EQ(counter(holder, "logged-changes"), 0u);
    EXPECT_TRUE(can_cache(holder));
  });
}

/// A brick of an earlier release ignores the key, and a client of such a release does not send it.
TEST_F(DegradedTest, WithoutReportsOnlyDirectoriesThatNeedNoHealAreDelegated) {
  run("replica3", [&] {
    App writer = mount("writer", "off"), reader = mount("reader");
    fill(writer, "d", 1);
    tap(reader, 1).on_request = [](std::string_view, Dict& xdata) {
      xdata.erase(delegation::wants_reports_key);
    };
    this_fiber::sleep_for(3s);
    stop_brick(0);
    EXPECT_TRUE(can_cache(reader));
    writer.overwrite("d/f0", "changed");
    EXPECT_FALSE(can_cache(reader));
    EXPECT_EQ(reader.read("d/f0"), "changed");
  });
}

TEST_F(DegradedTest, AFileInSplitBrainIsNotCached) {
  run("replica3", [&] {
    App reader = mount("reader");
    fill(reader, "d", 1);
    const Gfid file = reader.stat("d/f0").gfid;
    this_fiber::sleep_for(3s);
    for (std::size_t brick = 0; brick < 3; ++brick) {
      Graph& graph = *brick_graph(brick);
      Call call{.pid = pids::self_heal};
      Xattrop blame{.loc = Loc::of(graph.inodes().intern(file, S_IFREG)),
                    .flags = XattropFlags::add32};
      for (const std::size_t other : {(brick + 1) % 3, (brick + 2) % 3})
        blame.dict.set_bytes(DictKey(fmt::format("trusted.afr.v-client-{}", other)),
                             std::string("\0\0\0\1\0\0\0\0\0\0\0\0", 12));
      ASSERT_TRUE(graph.find("v-delegations")->fop(call, blame));
    }
    EXPECT_TRUE(can_cache(reader));
    reader.send(Stat{.loc = reader.at("d/f0")});
    const auto opened = reader.attempt(Open{.loc = reader.at("d/f0"), .flags = O_RDONLY});
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Errno::io);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
