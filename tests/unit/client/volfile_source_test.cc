#include "client/volfile_source.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>

#include "client/implicit_xlators.h"
#include "core/runtime/real_lane.h"
#include "tests/unit/client/fake_glusterd.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class VolfileSourceTest : public testing::Test {
 public:
  void with(std::function<void()> body) {
    lane.spawn([&] {
      body();
      lane.stop();
    });
    lane.run();
  }
  Arguments asking(std::uint16_t port) {
    Arguments arguments;
    arguments.volfile_servers = {"127.0.0.1"};
    arguments.volfile_server_port = port;
    arguments.volfile_id = "v";
    return arguments;
  }
  static void wait_until(std::function<bool()> holds) {
    for (int i = 0; i < 1000 && !holds(); ++i) this_fiber::sleep_for(10ms);
    EXPECT_TRUE(holds());
  }

  RealLane lane;
};

TEST_F(VolfileSourceTest, ReadsAFile) {
  const std::string path = testing::TempDir() + "/ashlar-volfile-" + std::to_string(::getpid());
  std::ofstream(path) << "volume x\n";
  with([&] {
    Arguments arguments;
    arguments.volfile = path;
    VolfileSource source(lane, arguments);
    EXPECT_EQ(*source.first(), "volume x\n");
    source.stop();
  });
  ::unlink(path.c_str());
}

TEST_F(VolfileSourceTest, NamesAFileThatCannotBeRead) {
  with([&] {
    for (const auto& [path, code] :
         {std::pair{"/no/such.vol", Errno::noent}, std::pair{"/usr", Errno::isdir}}) {
      Arguments arguments;
      arguments.volfile = path;
      VolfileSource source(lane, arguments);
      const auto text = source.first();
      ASSERT_FALSE(text);
      EXPECT_EQ(text.error().code, code) << path;
      EXPECT_EQ(text.error().detail, std::string("cannot read volfile ") + path);
      source.stop();
    }
  });
}

TEST_F(VolfileSourceTest, AClientIgnoresAnotherVolumeOfTheSameName) {
  with([&] {
    FakeGlusterd glusterd(lane);
    const Arguments arguments = asking(glusterd.listen());
    VolfileSource source(lane, arguments);
    ASSERT_TRUE(source.first());
    EXPECT_EQ(source.pinned_id(), glusterd.volume_id);
    std::vector<std::string> taken;
    source.watch([&](const std::string& text) { taken.push_back(text); });
    glusterd.volume_id = Gfid::reserved(8);
    glusterd.volfile = "of the other volume";
    glusterd.tell_of_change();
    wait_until([&] { return glusterd.ids_told == 2; });
    glusterd.volume_id = source.pinned_id();
    glusterd.volfile = "of its own";
    glusterd.tell_of_change();
    wait_until([&] { return !taken.empty(); });
    EXPECT_EQ(taken, std::vector<std::string>{"of its own"});
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, AGivenIdMustMatchFromTheStart) {
  with([&] {
    FakeGlusterd glusterd(lane);
    Arguments arguments = asking(glusterd.listen());
    arguments.volume_id = Gfid::reserved(8);
    VolfileSource source(lane, arguments);
    const Result<std::string> text = source.first();
    EXPECT_TRUE(!text && text.error() == Errno::stale);
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, AsksGlusterd) {
  with([&] {
    FakeGlusterd glusterd(lane);
    const Arguments arguments = asking(glusterd.listen());
    VolfileSource source(lane, arguments);
    EXPECT_EQ(*source.first(), glusterd.volfile);
    EXPECT_EQ(glusterd.asked.key, "v");
    EXPECT_EQ(glusterd.asked.flags, 1u);
    EXPECT_EQ(glusterd.asked.xdata.dict.get_int("max-op-version"), 100000);
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, TriesTheNextServerWhenOneIsNotThere) {
  with([&] {
    FakeGlusterd glusterd(lane);
    Arguments arguments = asking(glusterd.listen());
    arguments.volfile_servers = {"127.0.0.2", "127.0.0.1"};  // nobody listens at the first
    VolfileSource source(lane, arguments);
    EXPECT_EQ(*source.first(), glusterd.volfile);
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, GivesUpAtOnceWhenGlusterdRefuses) {
  with([&] {
    FakeGlusterd glusterd(lane);
    glusterd.refuses_with = ENOENT;
    const Arguments arguments = asking(glusterd.listen());
    VolfileSource source(lane, arguments);
    const auto text = source.first();
    ASSERT_FALSE(text);
    EXPECT_EQ(text.error(), Errno::noent);
    EXPECT_NE(text.error().detail.find("\"v\""), std::string::npos) << text.error().detail;
    EXPECT_EQ(glusterd.volfile_requests, 1);
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, HearsOfANewVolfile) {
  with([&] {
    FakeGlusterd glusterd(lane);
    const Arguments arguments = asking(glusterd.listen());
    VolfileSource source(lane, arguments);
    ASSERT_TRUE(source.first());
    std::vector<std::string> changes;
    source.watch([&](const std::string& text) { changes.push_back(text); });
    glusterd.tell_of_change();  // but nothing has changed
    glusterd.volfile = "volume other\n";
    glusterd.tell_of_change();
    wait_until([&] { return !changes.empty(); });
    EXPECT_EQ(changes, std::vector<std::string>{"volume other\n"});
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, HearsThatAStatedumpOfItsProcessIsWanted) {
  with([&] {
    FakeGlusterd glusterd(lane);
    const Arguments arguments = asking(glusterd.listen());
    VolfileSource source(lane, arguments);
    ASSERT_TRUE(source.first());
    int dumps = 0;
    source.on_statedump([&] { ++dumps; });
    const auto own = static_cast<std::uint32_t>(::getpid());
    for (const std::uint32_t pid : {own + 1, own}) glusterd.ask_for_statedump(pid);
    wait_until([&] { return dumps > 0; });
    EXPECT_EQ(dumps, 1);
    source.stop();
    glusterd.stop();
  });
}

TEST_F(VolfileSourceTest, TellsABricksPortAgainToARestartedGlusterd) {
  with([&] {
    FakeGlusterd glusterd(lane);
    Arguments arguments = asking(glusterd.listen());
    arguments.brick_name = "/b1";
    VolfileSource source(lane, arguments);
    ASSERT_TRUE(source.first());
    EXPECT_EQ(glusterd.asked.flags, 0u);
    EXPECT_EQ(glusterd.asked.xdata.dict.get_text("brick_name"), "/b1");
    source.sign_in(49152, 0);
    ASSERT_EQ(glusterd.signed_in.size(), 1u);
    EXPECT_EQ(glusterd.signed_in[0].brick, "/b1");
    EXPECT_EQ(glusterd.signed_in[0].port, 49152);
    glusterd.stop();

    FakeGlusterd restarted(lane);
    restarted.listen(arguments.volfile_server_port);
    wait_until([&] { return restarted.signed_in.size() == 1; });
    source.sign_out();
    ASSERT_EQ(restarted.signed_out.size(), 1u);
    EXPECT_EQ(restarted.signed_out[0].port, 49152);
    source.stop();
    restarted.stop();
  });
}

// --- graph_spec ---------------------------------------------------------------------------------

constexpr char two_bricks[] =
    "volume v-client-0\n"
    "    type protocol/client\n"
    "    option remote-host node1\n"
    "end-volume\n"
    "volume v-client-1\n"
    "    type protocol/client\n"
    "    option remote-host node1\n"
    "end-volume\n"
    "volume v-dht\n"
    "    type cluster/distribute\n"
    "    subvolumes v-client-0 v-client-1\n"
    "end-volume\n";

Result<GraphSpec> spec_with(std::vector<XlatorOverride> overrides, std::string volume_name = "") {
  Arguments arguments;
  arguments.overrides = std::move(overrides);
  arguments.volume_name = std::move(volume_name);
  return graph_spec(two_bricks, "test.vol", arguments);
}

TEST(GraphSpecOf, HasTheVolfilesBlocks) {
  const auto spec = spec_with({});
  ASSERT_TRUE(spec) << describe(spec.error());
  ASSERT_EQ(spec->size(), 3u);
  EXPECT_EQ((*spec)[0].name, "v-client-0");
  EXPECT_EQ((*spec)[0].options.at("remote-host"), "node1");
  EXPECT_EQ((*spec)[2].type, "cluster/distribute");
  EXPECT_EQ((*spec)[2].children, (std::vector<std::string>{"v-client-0", "v-client-1"}));
}

TEST(GraphSpecOf, OverridesTheVolumesThatMatch) {
  const auto spec = spec_with({{"*-client-*", "ping-timeout", "5"},
                               {"v-client-1", "remote-host", "node2"},
                               {"nothing-like-*", "x", "y"}});
  ASSERT_TRUE(spec) << describe(spec.error());
  EXPECT_EQ((*spec)[0].options.at("ping-timeout"), "5");
  EXPECT_EQ((*spec)[0].options.at("remote-host"), "node1");
  EXPECT_EQ((*spec)[1].options.at("ping-timeout"), "5");
  EXPECT_EQ((*spec)[1].options.at("remote-host"), "node2");
  EXPECT_FALSE((*spec)[2].options.contains("ping-timeout"));
}

TEST(GraphSpecOf, RefusesAnOverrideOfAVolumeThatIsNotThere) {
  const auto spec = spec_with({{"v-client-9", "x", "y"}});
  ASSERT_FALSE(spec);
  EXPECT_EQ(spec.error().detail,
            "--xlator-option v-client-9.x: the volfile has no volume of that name");
}

TEST(GraphSpecOf, TakesAnotherRoot) {
  const auto spec = spec_with({}, "v-client-1");
  ASSERT_TRUE(spec) << describe(spec.error());
  ASSERT_EQ(spec->size(), 1u);
  EXPECT_EQ((*spec)[0].name, "v-client-1");
  const auto none = spec_with({}, "v-client-9");
  ASSERT_FALSE(none);
  EXPECT_NE(none.error().detail.find("v-client-9"), std::string::npos) << none.error().detail;
}

TEST(ImplicitXlators, StandNextToTheirAnchorIfTheGraphNeedsThem) {
  using enum ImplicitXlator::Place;
  const auto always = [](const XlatorSpec&, const GraphSpec&, const Arguments&) {
    return std::optional(OptionMap{{"key", "value"}});
  };
  const auto never = [](const XlatorSpec&, const GraphSpec&, const Arguments&) {
    return std::optional<OptionMap>();
  };
  const ImplicitXlator rules[] = {{"x/low", above, "storage/posix", always},
                                  {"x/high", below, "features/locks", always},
                                  {"x/low", above, "features/locks", always},
                                  {"x/unwanted", above, "storage/posix", never},
                                  {"x/unanchored", above, "cluster/distribute", always}};
  GraphSpec spec = {{"v-posix", "storage/posix", {}, {}},
                    {"v-locks", "features/locks", {}, {"v-posix"}}};
  add_implicit_xlators(spec, Arguments{}, rules);
  EXPECT_EQ(spec, (GraphSpec{{"v-posix", "storage/posix", {}, {}},
                             {"v-low", "x/low", {{"key", "value"}}, {"v-posix"}},
                             {"v-high", "x/high", {{"key", "value"}}, {"v-low"}},
                             {"v-locks", "features/locks", {}, {"v-high"}}}));
}

TEST(ImplicitXlators, DoNotReplaceTheTranslatorThatAServerExports) {
  for (const char* type : {"features/index", "performance/write-behind"}) {
    GraphSpec spec = {{"disk", "storage/posix", {{"directory", "/brick"}}, {}},
                      {"locks", "features/locks", {}, {"disk"}},
                      {"brick", type, {}, {"locks"}},
                      {"server", "protocol/server", {}, {"brick"}}};
    add_implicit_xlators(spec, Arguments{});
    EXPECT_EQ(spec.back().children, std::vector<std::string>{"brick"}) << type;
  }
}

TEST(ImplicitXlators, ABrickWithoutAnIndexLogsThatItGivesNoDelegations) {
  static std::string logged;
  log_sink::set_observer([](LogLevel, std::string_view line) { logged += line; });
  GraphSpec spec = {{"disk", "storage/posix", {{"directory", "/brick"}}, {}},
                    {"server", "protocol/server", {}, {"disk"}}};
  add_implicit_xlators(spec, Arguments{});
  log_sink::set_observer(nullptr);
  EXPECT_TRUE(logged.contains("no delegations, because its volfile has no features/index"))
      << logged;
}

TEST(ImplicitXlators, AreLoadedBelowAnExportedIoStats) {
  GraphSpec spec = {{"disk", "storage/posix", {{"directory", "/brick"}}, {}},
                    {"locks", "features/locks", {}, {"disk"}},
                    {"index", "features/index", {}, {"locks"}},
                    {"brick", "debug/io-stats", {}, {"index"}},
                    {"server", "protocol/server", {}, {"brick"}}};
  add_implicit_xlators(spec, Arguments{});
  EXPECT_NE(find_type(spec, "features/delegations"), nullptr);
  EXPECT_EQ(spec.back().children, std::vector<std::string>{"brick"});
}

TEST(GraphSpecOf, NamesTheFileAndLineOfAMistake) {
  const auto spec = graph_spec("volume v\n  tipe x/y\nend-volume\n", "bad.vol", Arguments{});
  ASSERT_FALSE(spec);
  EXPECT_NE(spec.error().detail.find("bad.vol:2"), std::string::npos) << spec.error().detail;
  EXPECT_NE(spec.error().detail.find("tipe"), std::string::npos) << spec.error().detail;
}

TEST(GraphSpecOf, TellsBricksWhichDirectoryIsTheRoot) {
  Arguments arguments;
  arguments.mount.subdir = "/sub";
  const auto spec = graph_spec(two_bricks, "test.vol", arguments);
  ASSERT_TRUE(spec) << describe(spec.error());
  EXPECT_EQ((*spec)[0].options.at("subdir-mount"), "/sub");
  EXPECT_EQ((*spec)[1].options.at("subdir-mount"), "/sub");
  EXPECT_FALSE((*spec)[2].options.contains("subdir-mount"));
}

}  // namespace
}  // namespace ashlar
