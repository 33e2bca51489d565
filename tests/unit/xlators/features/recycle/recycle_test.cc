// features/recycle in the graphs that glusterd generates, in virtual time.
#include "protocol/recycle.h"

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "tests/unit/xlators/cluster/common/sim_group.h"
#include "tests/unit/xlators/performance/delegations/volume_test.h"

namespace ashlar::recycle {
namespace {

using namespace std::chrono_literals;
using delegation_test::App;

class RecycleTest : public delegation_test::VolumeTest {
 protected:
  RecycleTest() { volume.options["features.recycle-days"] = "1"; }

  /// "KIND NAME" for each entry in the bin of the app's user, sorted.
  static std::vector<std::string> kept(App& app) {
    std::vector<std::string> all;
    const std::string bin = std::string(root_name) + "/" + std::to_string(app.uid) + "/";
    for (const std::string& hour : app.names(bin.substr(0, bin.size() - 1)))
      for (const std::string& name : app.names(bin + hour))
        if (const std::optional<Entry> entry = Entry::parse(name))
          all.push_back(std::string(1, static_cast<char>(entry->kind)) + " " + entry->name);
    std::ranges::sort(all);
    return all;
  }

  /// Mounts with a Gate directly below features/recycle.
  App mount_with_gate(const std::string& name, const OptionMap& options = {}) {
    static const XlatorModule gate = {xlator_abi_hash(), "test/gate", &XlatorFactory<Gate>::make,
                                      &XlatorFactory<Gate>::options};
    loader().add(gate);
    adapt_client = [&](GraphSpec& spec) {
      const auto bin = std::ranges::find(spec, "features/recycle", &XlatorSpec::type);
      for (const auto& [key, value] : options) bin->options[key] = value;
      XlatorSpec below{"gate", "test/gate", {}, std::exchange(bin->children, {"gate"})};
      spec.insert(bin, std::move(below));
    };
    App app = mount(name, "off");
    adapt_client = {};
    return app;
  }
  static Gate& gate_of(const App& app) { return static_cast<Gate&>(*app.graph().find("gate")); }

  /// How many times longer `rm -rf` takes with the bin, for 15 files in each directory.
  double cost_of_deleting(const std::string& layout) {
    network.faults.delay_min = network.faults.delay_max = 500us;
    std::vector<Nanos> times;
    run(layout, [&] {
      for (const char* days : {"0", "1"}) {
        volume.options["features.recycle-days"] = days;
        App app = mount(std::string("days") + days);
        const InodePtr top = app.mkdir(app.name(std::string("top") + days));
        for (int i = 0; i < 4; ++i) {
          const InodePtr directory = app.mkdir(Loc::of(top, std::to_string(i)));
          for (int j = 0; j < 15; ++j) app.create(Loc::of(directory, std::to_string(j)), "data");
        }
        app.create(app.name("first"), "data");
        app.send(Unlink{.loc = app.name("first")});  // creates the directory of this hour
        this_fiber::sleep_for(3s);
        times.push_back(time_of([&] {
          app.walk(top, {}, [&](const Loc& loc, const Iatt& stat) {
            if (stat.is_dir())
              app.send(Rmdir{.loc = loc});
            else
              app.send(Unlink{.loc = Loc::of(loc.parent, loc.name)});
          });
        }));
        if (times.size() == 2) {
          EXPECT_EQ(kept(app).size(), 65U);
        }
      }
    });
    RecordProperty("round trips", fmt::format("{} and {}", times[0] / 1ms, times[1] / 1ms));
    return static_cast<double>(times[1].count()) / static_cast<double>(times[0].count());
  }
};

TEST(RecycleFormat, RefusesNamesThatLeaveTheDirectory) {
  const Entry entry{.time_ns = 7, .parent = Gfid::root(), .name = std::string(255, 'x')};
  EXPECT_EQ(entry.text().size(), 255U);
  EXPECT_EQ(Entry::parse(entry.text()).value_or(Entry{}).time_ns, 7U);
  EXPECT_FALSE(Entry::parse(Entry{.name = ".."}.text()));
  EXPECT_FALSE(Record::decode(Record{.name = "a/b"}.encode()));
  const std::string bytes = Record{.name = "a"}.encode();
  EXPECT_TRUE(Record::decode(bytes));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(Record::decode(bytes.substr(0, size)));
}

TEST_F(RecycleTest, CostsLittleOnReplicas) { EXPECT_LE(cost_of_deleting("replica3"), 1.2); }
TEST_F(RecycleTest, CostsLittleOnFragments) { EXPECT_LE(cost_of_deleting("4+2"), 1.2); }
TEST_F(RecycleTest, CostsLittleOnSeveralSubvolumes) { EXPECT_LE(cost_of_deleting("2x3"), 1.6); }

TEST_F(RecycleTest, APassLooksUpOnlyTheHoursThatAreDue) {
  run("replica3", [&] {
    App app = mount("a", "off");
    const auto delete_in_hours = [&](int hours) {
      for (int hour = 0; hour < hours; ++hour) {
        app.mkdir(app.name("d"));
        app.create(app.name("d/file"), "data");
        app.send(Unlink{.loc = app.name("d/file")});
        app.send(Rmdir{.loc = app.name("d")});
        lane.shift_clock(1h);
      }
    };
    App daemon = mount_with_gate("daemon", {{"expires", "on"}});
    const auto lookups_of_a_pass = [&] {
      gate_of(daemon).seen.clear();
      while (std::ranges::count(gate_of(daemon).seen, Opendir::name) == 0)
        this_fiber::sleep_for(1s);
      this_fiber::sleep_for(1min);
      return std::ranges::count(gate_of(daemon).seen, Lookup::name);
    };
    delete_in_hours(2);
    lookups_of_a_pass();  // the first pass creates the directory of root
    const auto with_two = lookups_of_a_pass();
    delete_in_hours(10);
    EXPECT_GT(with_two, 0);
    EXPECT_EQ(lookups_of_a_pass(), with_two);
    EXPECT_EQ(kept(app).size(), 24U);
    lane.shift_clock(26h);
    EXPECT_GT(lookups_of_a_pass(), with_two);
    EXPECT_TRUE(kept(app).empty());
  });
}

TEST_F(RecycleTest, KeepsTheAnswersOfUnlinkAndRmdir) {
  volume.options["features.recycle-exclude"] = "*.o,*.tmp";
  run("2x3", [&] {
    App app = mount("a");
    const InodePtr directory = app.mkdir(app.name("d"));
    for (const char* name : {"d/file", "d/x.tmp"}) app.create(app.name(name), "data");
    app.send(Link{.from = app.at("d/file"), .to = app.name("d/link")});
    EXPECT_EQ(app.attempt(Unlink{.loc = app.name("d")}).error(), Errno::isdir);
    EXPECT_EQ(app.attempt(Unlink{.loc = app.name("none")}).error(), Errno::noent);
    EXPECT_EQ(app.attempt(Rmdir{.loc = app.name("d")}).error(), Errno::notempty);
    const FdPtr temporary =
        app.send(Create{.loc = app.name("d/new"), .flags = O_RDWR | O_CREAT, .mode = 0600}).fd;
    for (const char* name : {"d/new", "d/x.tmp", "d/link"}) app.send(Unlink{.loc = app.name(name)});
    EXPECT_EQ(app.stat("d/file").nlink, 1U);
    EXPECT_EQ(kept(app), std::vector<std::string>{"l link"});
    EXPECT_EQ(app.list(app.root()).size(), 1U);
    app.uid = 1000;
    EXPECT_EQ(app.attempt(Unlink{.loc = app.name("d/file")}).error(), Errno::acces);
    EXPECT_TRUE(kept(app).empty());
  });
}

/// Any brick can answer the rename, also one that has missed the write.
TEST_F(RecycleTest, KeepsAnOpenFileThatIsEmptyOnOneBrick) {
  run("4+2", [&] {
    App creator = mount("a", "off"), other = mount("b", "off");
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
      const Loc name = creator.name(std::to_string(brick));
      const FdPtr fd =
          creator.send(Create{.loc = name, .flags = O_RDWR | O_CREAT, .mode = 0600}).fd;
      creator.stat(name.name);
      this_fiber::sleep_for(5s);
      stop_brick(brick);
      other.overwrite(name.name, "data");
      this_fiber::sleep_for(5s);
      start_brick(brick);
      this_fiber::sleep_for(15s);
      creator.send(Unlink{.loc = name});
    }
    EXPECT_EQ(kept(other).size(), volume.bricks.size());
  });
}

TEST_F(RecycleTest, AnInterruptedDeletionLeavesNoLinkInTheBin) {
  run("2x3", [&] {
    App app = mount_with_gate("a"), other = mount("b", "off");
    app.create(app.name("f"), "data");
    app.send(Link{.from = app.at("f"), .to = app.name("g")});
    gate_of(app).before = [](std::string_view fop) {
      return fop == "unlink" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(app.attempt(Unlink{.loc = app.name("f")}));
    EXPECT_EQ(other.stat("f").nlink, 2U);
    for (const char* name : {"f", "g"}) other.send(Unlink{.loc = other.name(name)});
    EXPECT_EQ(kept(other), (std::vector<std::string>{"f g", "l f", "l f"}));
  });
}

TEST_F(RecycleTest, KeepsAFileWhoseTwoNamesAreDeletedAtOnce) {
  run("4+2", [&] {
    App one = mount("a", "off"), other = mount("b", "off");
    for (const char* name : {"d", "e"}) one.mkdir(one.name(name));
    network.faults.delay_min = 1ms;
    constexpr std::size_t files = 8;
    for (std::size_t i = 0; i < files; ++i) {
      const Loc first = one.name("d/f"), second = other.name("e/f");
      one.create(first, "data");
      other.send(Link{.from = other.at("d/f"), .to = second});
      this_fiber::sleep_for(3s);
      Nursery beside;
      beside.spawn([&] { one.send(Unlink{.loc = first}); });
      other.send(Unlink{.loc = second});
      beside.join();
    }
    EXPECT_EQ(std::ranges::count(kept(one), "f f"), std::ptrdiff_t{files});
  });
}

TEST_F(RecycleTest, KeepsAFileThatGetsTheNameBetweenTheRecordAndTheUnlink) {
  run("replica3", [&] {
    App app = mount_with_gate("a"), other = mount("b", "off");
    app.create(app.name("f"), "first");
    app.send(Link{.from = app.at("f"), .to = app.name("link")});
    other.create(other.name("new"), "second");
    const Loc second = other.at("new");
    bool has_raced = false;
    gate_of(app).before = [&](std::string_view fop) {
      if (fop == "unlink" && !std::exchange(has_raced, true))
        other.send(Rename{.from = other.name("new"), .to = other.name("f")});
      return Errno::ok;
    };
    app.send(Unlink{.loc = app.name("f")});
    gate_of(app).before = {};
    EXPECT_TRUE(has_raced);
    EXPECT_EQ(other.send(Lookup{.loc = second}).stat.nlink, 1U);
    EXPECT_EQ(other.error_of("f"), Errno::noent);
  });
}

TEST_F(RecycleTest, KeepsLoggedUnlinks) {
  run("replica3", [&] {
    App app = mount("a", "write");
    const InodePtr top = app.mkdir(app.name("top"));
    const std::size_t count = app.untar(top, 1);
    app.walk(top, {}, [&](const Loc& loc, const Iatt& stat) {
      stat.is_dir() ? app.send(Rmdir{.loc = loc}) : app.send(Unlink{.loc = loc});
    });
    this_fiber::sleep_for(10s);
    EXPECT_GT(counter(app, "logged-changes"), count);
    EXPECT_EQ(kept(app).size(), count);
  });
}

TEST_F(RecycleTest, ExpiresEntriesAndTheirShardsAfterTheirDays) {
  volume.options["features.shard"] = "on";
  volume.options["features.shard-block-size"] = "4MB";
  volume.options["features.recycle-min-free"] = "0";
  run("1", [&] {
    App app = mount("a");
    FdPtr fd = app.send(Create{.loc = app.name("big"), .flags = O_RDWR | O_CREAT, .mode = 0600}).fd;
    app.send(Write{.fd = fd, .offset = 5 << 20, .data = Payload(IoBuf::copy_of("data"))});
    app.send(Flush{.fd = fd});
    const std::string shard = volume.bricks[0].path + "/.shard/" + fd->gfid().text() + ".1";
    fd = {};
    app.send(Unlink{.loc = app.name("big")});
    GraphSpec spec = app.graph().spec();
    while (spec.back().type != "features/recycle") spec.pop_back();
    spec.back().options["expires"] = "on";
    XlatorLoader loader{places::built_xlators()};
    const std::unique_ptr<Graph> daemon = start_graph(lane, loader, spec);
    lane.shift_clock(23h + 45min);
    this_fiber::sleep_for(11min);
    EXPECT_EQ(kept(app), std::vector<std::string>{"f big"});
    EXPECT_TRUE(std::filesystem::exists(shard));
    lane.shift_clock(65min);
    this_fiber::sleep_for(11min);
    EXPECT_TRUE(app.names(std::string(root_name) + "/0").empty());
    EXPECT_FALSE(std::filesystem::exists(shard));
    daemon->stop();
  });
}

TEST_F(RecycleTest, AnUnlinkThatHasTakenEffectDoesNotReportAMissingName) {
  run("replica3", [&] {
    App app = mount_with_gate("a");
    app.create(app.name("f"), "data");
    gate_of(app).after = [](std::string_view fop) {
      return fop == "rename" ? Errno::nospc : Errno::ok;
    };
    const auto removed = app.attempt(Unlink{.loc = app.name("f")});
    ASSERT_FALSE(removed);
    EXPECT_EQ(removed.error().code, Errno::nospc);
  });
}

}  // namespace
}  // namespace ashlar::recycle
