// Storage classes in the configuration: geometries, labels, directories and rules.
#include <fmt/format.h>

#include "fixtures.h"
#include "glusterd/state/state_text.h"
#include "glusterd/store/store.h"
#include "protocol/classes/policy.h"
#include "protocol/recycle.h"
#include "volfiles/generate.h"

namespace ashlar::glusterd {
namespace {

constexpr Geometry dispersed{.type = VolumeType::disperse, .disperse = 3, .redundancy = 1};
constexpr Geometry arbitrated{.type = VolumeType::replicate, .replica = 3, .arbiter = 1};

std::vector<Brick> numbered_bricks(const std::string& stem, int count) {
  std::vector<Brick> made;
  made.reserve(count);
  for (int i = 0; i < count; ++i) made.push_back(brick(fmt::format("/{}{}", stem, i)));
  return made;
}

std::vector<std::string> numbered_names(const std::string& stem, int count) {
  std::vector<std::string> names;
  for (const Brick& one : numbered_bricks(stem, count)) names.push_back(brick_name(one));
  return names;
}

AddBricks class_bricks(const std::string& name, int count, std::optional<Geometry> geometry) {
  return {.volume = "v",
          .bricks = numbered_bricks(name, count),
          .node_names = {"solo"},
          .force = true,
          .class_name = name,
          .geometry = geometry};
}

class Classes : public testing::Test {
 protected:
  Classes() {
    CreateVolume command = create_replicated("v", 2, numbered_bricks("old", 2));
    command.force = true;
    must(state_, command);
    must(state_, StartVolume{"v"});
  }
  void add_three_geometries() {
    must(state_, class_bricks("plain", 1, Geometry{}));
    must(state_, class_bricks("cold", 3, dispersed));
    must(state_, class_bricks("safe", 3, arbitrated));
  }
  void set_root(const std::string& name) {
    must(state_, ChangeClasses{.volume = "v",
                               .verb = "set",
                               .class_name = name,
                               .path = "/",
                               .directory = Gfid::root()});
  }
  const Volume& volume() const { return state_.volumes.at("v").volume; }

  ClusterState state_ = empty_state();
};

TEST_F(Classes, EachGeometryGetsItsOwnGraphs) {
  add_three_geometries();
  using Names = std::vector<std::string>;
  const Volfile client = client_volfile(volume(), true);
  const VolumeBlock& distribute = *client.find("v-dht");
  EXPECT_EQ(distribute.subvolumes,
            (Names{"v-replicate-0", "v-client-2", "v-disperse-0", "v-replicate-1"}));
  EXPECT_EQ(*distribute.option("ashlar.classes"), "default,plain,cold,safe");
  EXPECT_EQ(*distribute.option("decommissioned-bricks"), "v-client-2");
  EXPECT_EQ(*distribute.option("ashlar.staying-bricks"), "v-client-2");
  EXPECT_EQ(rebalance_volfile(volume()).find("v-dht")->option("decommissioned-bricks"), nullptr);
  EXPECT_EQ(client.find("v-replicate-0")->option("arbiter-count"), nullptr);
  EXPECT_EQ(*client.find("v-replicate-1")->option("arbiter-count"), "1");
  EXPECT_EQ(self_heal_volfile(volume()).find("v")->subvolumes,
            (Names{"v-replicate-0", "v-disperse-0", "v-replicate-1"}));
  for (const Brick& one : volume().bricks) {
    const Volfile graph = brick_volfile(volume(), one, 1);
    EXPECT_EQ(graph.find("v-arbiter") != nullptr, one.path == "/safe2") << one.path;
    EXPECT_EQ(graph.find("v-index")->option("xattrop64-watchlist") != nullptr,
              one.storage_class == "cold");
  }
}

TEST_F(Classes, OnlyTheRebalanceGetsThePolicy) {
  add_three_geometries();
  set_root("cold");
  EXPECT_EQ(client_volfile(volume(), true).find("v-dht")->option("ashlar.class-policy"), nullptr);
  EXPECT_EQ(*rebalance_volfile(volume()).find("v-dht")->option("ashlar.class-policy"),
            volume().class_policy);
}

TEST_F(Classes, TheStoreAndTheJournalKeepEverything) {
  add_three_geometries();
  set_root("cold");
  const TempDir directory;
  DiskOps disk;
  Store store(disk, directory.path());
  ASSERT_TRUE(store.load(this_node));
  ASSERT_TRUE(store.save(state_, {.volumes = {"v"}}));
  EXPECT_TRUE(text_of(directory.path() + "/vols/v/info").starts_with("type=102\n"));
  const Result<ClusterState> loaded = Store(disk, directory.path()).read();
  ASSERT_TRUE(loaded) << describe(loaded.error());
  EXPECT_EQ(loaded->volumes.at("v").volume, volume());
  EXPECT_EQ(decode_volume(encode(volume())).value_or(Volume{}), volume());
}

TEST_F(Classes, TheUserFormOfXattrsIsStoredSoThatEarlierReleasesRefuseIt) {
  must(state_, class_bricks("cold", 3, dispersed));
  VolumeRecord record = state_.volumes.at("v");
  record.volume.xattr_form = XattrForm::user;
  state_.volumes.insert_or_assign("v", record);
  TempDir directory;
  DiskOps disk;
  Store store(disk, directory.path());
  ASSERT_TRUE(store.load(this_node));
  ASSERT_TRUE(store.save(state_, {.volumes = {"v"}}));
  EXPECT_TRUE(text_of(directory.path() + "/vols/v/info").starts_with("type=302\n"));
  const Result<ClusterState> loaded = Store(disk, directory.path()).read();
  ASSERT_TRUE(loaded) << describe(loaded.error());
  EXPECT_EQ(loaded->volumes.at("v").volume, record.volume);
  EXPECT_EQ(decode_volume(encode(record.volume)).value_or(Volume{}), record.volume);
}

TEST_F(Classes, TheLastGeometryBecomesThatOfTheVolume) {
  must(state_, class_bricks("cold", 3, dispersed));
  const RemoveBricks old{.volume = "v", .bricks = numbered_names("old", 2)};
  EXPECT_TRUE(refusal(state_, old).contains("root directory"));
  set_root("cold");
  must(state_, old);
  EXPECT_EQ(geometries_of(volume()), std::vector{dispersed});
  EXPECT_EQ(type_text(volume()), "Disperse");
  AddBricks more = class_bricks("more", 3, std::nullopt);
  more.class_name.clear();
  EXPECT_TRUE(refusal(state_, more).contains("has a class"));
}

TEST_F(Classes, NewAndReplacedBricksGetTheClassOfTheirSet) {
  must(state_,
       ChangeClasses{
           .volume = "v", .verb = "label", .class_name = "hdd", .words = numbered_names("old", 2)});
  must(state_, AddBricks{.volume = "v",
                         .bricks = {brick("/third")},
                         .replica = 3,
                         .node_names = {"solo"},
                         .force = true});
  must(state_, class_bricks("cold", 3, dispersed));
  must(state_, ReplaceBrick{"v", "solo:/cold0", brick("/new"), {"solo"}});
  EXPECT_EQ(class_names(volume()), (std::vector<std::string>{"hdd", "cold"}));
  EXPECT_EQ(geometry_of(volume(), *find_brick(volume(), "solo:/new")), dispersed);
}

TEST(ClassPolicy, TheFirstRuleWhoseConditionsAllHoldApplies) {
  const Gfid logs = this_node;
  using Words = std::vector<std::string>;
  classes::Policy policy;
  policy.rules = {*classes::parse_rule(Words{"a", "cold", "path", "/logs", "older-than", "1m"}),
                  *classes::parse_rule(Words{"b", "ssd", "name", "*.db", "larger-than", "1K"})};
  policy.rules[0].directory = logs;
  policy = *classes::Policy::decode(policy.encode());
  const classes::Scope root = policy.enter({}, Gfid::root());
  const classes::Scope below = policy.enter(policy.enter(root, logs), Gfid::reserved(78));
  const auto rule = [&](const classes::Scope& scope, const classes::FileFacts& file) {
    const classes::Rule* found = policy.match(scope, file);
    return found == nullptr ? "" : found->name;
  };
  EXPECT_EQ(rule(below, {"x.db", 1025, 61}), "a");
  EXPECT_EQ(rule(below, {"x.db", 1025, 60}), "b");
  EXPECT_EQ(rule(policy.enter(root, recycle::successor_gfid(logs, {})), {"x", 0, 61}), "a");
  EXPECT_EQ(rule(root, {"x.db", 1025, 61}), "b");
  EXPECT_EQ(rule(root, {"x.db", 1024, 61}), "");
  EXPECT_EQ(rule(root, {"x.dbx", 1025, 61}), "");
  EXPECT_FALSE(classes::Policy::decode(policy.encode().substr(2)));
}

}  // namespace
}  // namespace ashlar::glusterd
