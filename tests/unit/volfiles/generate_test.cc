#include "volfiles/generate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

#include "volfiles/brick_place.h"
#include "volfiles/georep_graph.h"
#include "volfiles/recorded.h"
#include "volfiles/volfile_names.h"

namespace ashlar {
namespace {

namespace fs = std::filesystem;
using recorded::Kind;

struct Recording {
  Kind kind;
  std::vector<VolfileOption> options = {};  // set on top of those of a new volume
  void (*adjust)(Volume&) = nullptr;
};

void with_rdma(Volume& volume, VolumeTransport transport) {
  volume.transport = transport;
  volume.options.erase("transport.address-family");
}

void remove_granular_heal(Volume& volume) { volume.options.erase("cluster.granular-entry-heal"); }

void add_thin_arbiter(Volume& volume) {
  volume.thin_arbiters = {{.host = "solo", .path = "/bricks/ta/b3", .id = 2}};
}

void set_quota(Volume& volume) {
  volume.quota_version = 1;
  remove_granular_heal(volume);
}

const std::vector<Recording>& recordings() {
  using enum VolumeType;
  static const std::vector<Recording> all = {
      {{"single", "single", distribute, 1}},
      {{"dist", "dist", distribute, 3}},
      {{"rep2", "rep2", replicate, 2, 2}},
      {{"rep3", "rep3", replicate, 3, 3}},
      {{"arb", "arb", replicate, 3, 3, 1}},
      {{"distarb", "distarb", replicate, 6, 3, 1}},
      {{"ta", "ta", replicate, 2, 2}, {}, add_thin_arbiter},
      {{"distrep", "distrep", replicate, 6, 3}},
      {{"disp", "disp", disperse, 3, 1, 0, 3, 1}},
      {{"disp42", "disp42", disperse, 6, 1, 0, 6, 2}},
      {{"distdisp", "distdisp", disperse, 6, 1, 0, 3, 1}},
      {{"rdmav", "rdmav", distribute, 1},
       {},
       [](Volume& volume) { with_rdma(volume, VolumeTransport::rdma); }},
      {{"tcprdma", "tcprdma", distribute, 1},
       {},
       [](Volume& volume) { with_rdma(volume, VolumeTransport::tcp_rdma); }},
      {{"dist-ssl", "dist", distribute, 3},
       {{"client.ssl", "on"},
        {"server.ssl", "on"},
        {"features.shard", "on"},
        {"features.shard-block-size", "64MB"}}},
      {{"rep3-quota", "rep3", replicate, 3, 3},
       {{"features.quota", "on"},
        {"features.inode-quota", "on"},
        {"features.quota-deem-statfs", "on"},
        {"features.default-soft-limit", "75%"},
        {"features.soft-timeout", "10s"},
        {"features.hard-timeout", "1"},
        {"features.alert-time", "1d"}},
       set_quota},
      {{"rep3-uss", "rep3", replicate, 3, 3},
       {{"features.uss", "enable"},
        {"features.bitrot", "off"},
        {"cluster.granular-entry-heal", "enable"}},
       [](Volume& volume) { volume.quota_version = 2; }},
      {{"rep3-bitrot", "rep3", replicate, 3, 3},
       {{"features.bitrot", "on"}, {"cluster.granular-entry-heal", "enable"}},
       [](Volume& volume) { volume.quota_version = 2; }},
  };
  return all;
}

Volume volume_of(const Recording& recording) {
  Volume volume = recorded::volume(recording.kind);
  for (const VolfileOption& option : recording.options) {
    volume.options[option.key] = option.value;
  }
  if (recording.adjust != nullptr) recording.adjust(volume);
  return volume;
}

// Generates the file of that name in the volume's directory.
std::optional<Volfile> generate(const Volume& volume, const std::string& file) {
  for (const Brick& brick : volume.bricks) {
    if (file == brick_volfile_name(volume, brick)) {
      return brick_volfile(volume, brick, static_cast<int>(volume.bricks.size()));
    }
  }
  for (const bool is_trusted : {false, true}) {
    for (const VolumeTransport transport : {VolumeTransport::tcp, VolumeTransport::rdma}) {
      if (file == client_volfile_name(volume, is_trusted, transport)) {
        return client_volfile(volume, is_trusted, transport);
      }
    }
  }
  if (file == self_heal_volfile_name(volume)) return self_heal_volfile(volume);
  if (file == rebalance_volfile_name(volume)) return rebalance_volfile(volume);
  if (file == snapd_volfile_name(volume)) return snapd_volfile(volume);
  if (file == gfproxyd_volfile_name(volume)) return gfproxyd_volfile(volume);
  if (file == gfproxy_client_volfile_name(volume)) return gfproxy_client_volfile(volume);
  return std::nullopt;
}

struct Case {
  const Recording* recording;
  std::string file;
};

// Volumes whose transport changed leave files behind that nobody rewrites. The graph of
// GlusterFS's quota crawler is not generated either, because Ashlar's bricks count by themselves.
bool is_left_out(const Recording& recording, std::string_view file) {
  if (file.starts_with(recording.kind.name + ".client.")) return true;
  return recording.kind.name == "rep3" && file.find("rdma-fuse") != std::string_view::npos;
}

std::vector<Case> cases() {
  std::vector<Case> all;
  for (const Recording& recording : recordings()) {
    std::vector<std::string> files;
    for (const auto& entry : fs::directory_iterator(recorded::folder() / recording.kind.folder)) {
      files.push_back(entry.path().filename());
    }
    std::ranges::sort(files);
    for (std::string& file : files) {
      if (!is_left_out(recording, file)) all.push_back({&recording, std::move(file)});
    }
  }
  return all;
}

class GeneratedVolfile : public testing::TestWithParam<Case> {};

TEST_P(GeneratedVolfile, EqualsTheRecordedOne) {
  const Volume volume = volume_of(*GetParam().recording);
  std::optional<Volfile> generated = generate(volume, GetParam().file);
  ASSERT_TRUE(generated) << "no generator for " << GetParam().file;
  recorded::restore_open_defaults(*generated, volume);
  for (VolumeBlock& block : generated->volumes)
    std::erase_if(block.options, [](const auto& option) {
      return option.key == "ashlar.bitrot" || option.key == "ashlar.has-peers" ||
             option.key == "ashlar.relay-peers" || option.key == "ashlar.generation" ||
             option.key == "ashlar.replicas" || option.key == "ashlar.place" ||
             option.key == "ashlar.lead" || option.key == "ashlar.brick-id" ||
             option.key == "ashlar.pair-id" || option.key.starts_with("ashlar.partner");
    });
  std::string text = recorded::volfile_text(recorded::folder() / GetParam().recording->kind.folder /
                                            GetParam().file);
  // GlusterFS's quota needs an xattr on every file that ours does not.
  constexpr std::string_view pgfid = "    option update-link-count-parent on\n";
  if (volume.options.contains("features.quota") && text.contains(pgfid))
    text.erase(text.find(pgfid), pgfid.size());
  // Nothing promises the order of options, but glusterd's own makes files easy to compare.
  EXPECT_EQ(print_volfile(*generated), text);
}

INSTANTIATE_TEST_SUITE_P(Volume, GeneratedVolfile, testing::ValuesIn(cases()),
                         [](const auto& param) {
                           std::string name =
                               param.param.recording->kind.folder + "_" + param.param.file;
                           for (char& c : name) c = std::isalnum(c) != 0 ? c : '_';
                           return name;
                         });

TEST(GeneratedVolfile, OfAReplicaListsTheOtherDataBricksOfItsSet) {
  Volume volume{.name = "v", .type = VolumeType::replicate, .replica = 3};
  for (std::uint32_t i = 0; i < 6; ++i)
    volume.bricks.push_back({.host = "h" + std::to_string(i), .path = "/b", .id = i});
  const auto peers_of = [&](std::size_t brick) {
    const Volfile volfile = brick_volfile(volume, volume.bricks[brick], 1);
    for (const VolfileOption& option : volfile.volumes.back().options)
      if (option.key == "ashlar.relay-peers") return option.value;
    return std::string();
  };
  EXPECT_EQ(peers_of(4), "0=h3:/b,2=h5:/b");
  volume.arbiter = 1;
  EXPECT_EQ(peers_of(4), "0=h3:/b");
  EXPECT_EQ(peers_of(5), "");
  volume.options["cluster.relay-writes"] = "off";
  EXPECT_EQ(peers_of(4), "");
}

TEST(GeneratedVolfile, OfASnapshotKeepsTheOriginsLeafNamesAndIsReadOnly) {
  const std::string name = "570dbf2e37b64160abda305b11a9fb9c";
  Volume volume{.name = name, .snapshot = "snap1", .parent = "snapv", .leaf_prefix = "snapv"};
  for (std::uint32_t i = 0; i < 2; ++i) {
    volume.bricks.push_back(
        {.host = "solo",
         .path = "/run/gluster/snaps/" + name + "/brick" + std::to_string(i + 1) + "/b",
         .id = i});
  }
  set_creation_options(volume);
  volume.options["features.quota"] = "off";
  const fs::path folder = recorded::folder() / "snap1";
  recorded::adopt_identity(volume, folder / brick_volfile_name(volume, volume.bricks[0]));
  std::size_t count = 0;
  for (const auto& entry : fs::directory_iterator(folder)) {
    const std::string file = entry.path().filename();
    std::optional<Volfile> generated = generate(volume, file);
    ASSERT_TRUE(generated) << file;
    recorded::restore_open_defaults(*generated, volume);
    for (VolumeBlock& block : generated->volumes)
      std::erase_if(block.options, [](const auto& option) {
        return option.key == "ashlar.place" || option.key == "ashlar.brick-id" ||
               option.key == "ashlar.is-snapshot";
      });
    // GlusterFS's index watches for the snapshot's name, which no pending xattr contains.
    std::string expected = recorded::volfile_text(entry.path());
    const std::string watched = "trusted.afr." + name;
    if (const std::size_t at = expected.find(watched); at != std::string::npos)
      expected.replace(at, watched.size(), "trusted.afr.snapv");
    EXPECT_EQ(print_volfile(*generated), expected) << file;
    ++count;
  }
  EXPECT_EQ(count, 5u);
}

Volume volume_rep3(const std::vector<VolfileOption>& options) {
  Volume volume = recorded::volume({"rep3", "rep3", VolumeType::replicate, 3, 3});
  for (const VolfileOption& option : options) volume.options[option.key] = option.value;
  return volume;
}

TEST(GeneratedVolfile, CarriesUserXlatorsAboveTheXlatorTheyName) {
  Volume volume = volume_rep3({{"user.xlator.mine", "posix"},
                               {"user.xlator.mine.colour", "red"},
                               {"user.xlator.other", "client"}});
  const Volfile brick = brick_volfile(volume, volume.bricks[0], 1);
  ASSERT_EQ(brick.volumes[1].name, "rep3-mine");
  EXPECT_EQ(brick.volumes[1].type, "user/mine");
  EXPECT_EQ(*brick.volumes[1].option("colour"), "red");
  EXPECT_EQ(brick.volumes[1].subvolumes, std::vector<std::string>{"rep3-posix"});
  EXPECT_EQ(brick.find("rep3-other"), nullptr);
  const Volfile client = client_volfile(volume, false);
  EXPECT_EQ(client.volumes[client.volumes.size() - 2].name, "rep3-other");
}

TEST(GeneratedVolfile, HasStripesOverTheCopiesOfEachPart) {
  Volume volume{.name = "v", .type = VolumeType::replicate, .replica = 2, .stripe = 2};
  for (std::uint32_t i = 0; i < 8; ++i)
    volume.bricks.push_back({.host = "h", .path = "/b" + std::to_string(i), .id = i});
  volume.options["cluster.stripe-block-size"] = "256KB";
  EXPECT_EQ(type_text(volume), "Distributed-Striped-Replicate");
  const Volfile client = client_volfile(volume, true);
  using Names = std::vector<std::string>;
  EXPECT_EQ(client.find("v-dht")->subvolumes, (Names{"v-stripe-0", "v-stripe-1"}));
  EXPECT_EQ(client.find("v-stripe-1")->type, "cluster/stripe");
  EXPECT_EQ(client.find("v-stripe-1")->subvolumes, (Names{"v-replicate-2", "v-replicate-3"}));
  EXPECT_EQ(client.find("v-replicate-3")->subvolumes, (Names{"v-client-6", "v-client-7"}));
  EXPECT_EQ(*client.find("v-stripe-0")->option("block-size"), "256KB");
  EXPECT_EQ(self_heal_volfile(volume).find("v-stripe-0"), nullptr);
}

TEST(GeneratedVolfile, PassesThePerSideDiagnosticsOn) {
  Volume volume = volume_rep3(
      {{"diagnostics.brick-logger", "syslog"}, {"diagnostics.client-log-format", "no-msg-id"}});
  const Volfile brick = brick_volfile(volume, volume.bricks[0], 1);
  const VolumeBlock* stats = brick.find("/bricks/rep3/b1");
  ASSERT_NE(stats, nullptr);
  EXPECT_EQ(*stats->option("logger"), "syslog");
  EXPECT_EQ(stats->option("log-format"), nullptr);
  const Volfile client = client_volfile(volume, false);
  EXPECT_EQ(*client.volumes.back().option("log-format"), "no-msg-id");
}

TEST(GeneratedVolfile, OfTheSelfHealDaemonIgnoresWhatClientsHeal) {
  const Volume volume = volume_rep3({{"cluster.data-self-heal", "off"},
                                     {"cluster.background-self-heal-count", "20"},
                                     {"cluster.self-heal-daemon", "off"},
                                     {"cluster.heal-timeout", "60"}});
  const Volfile graph = self_heal_volfile(volume);
  const VolumeBlock* group = graph.find("rep3-replicate-0");
  ASSERT_NE(group, nullptr);
  EXPECT_EQ(*group->option("data-self-heal"), "on");
  EXPECT_EQ(*group->option("background-self-heal-count"), "0");
  EXPECT_EQ(*group->option("self-heal-daemon"), "off");
  EXPECT_EQ(*group->option("heal-timeout"), "60");
}

TEST(GeneratedVolfile, ParsesAgainWhateverTheOperatorTyped) {
  Volume volume = volume_rep3({{"cluster.switch-pattern", "a\"b `c` volume"},
                               {"auth.allow", "#x"},
                               {"performance.io-cache", "perhaps"}});
  const Volfile brick = brick_volfile(volume, volume.bricks[0], 1);
  const Result<Volfile> again = parse_volfile(print_volfile(brick), "again");
  ASSERT_TRUE(again) << describe(again.error());
  EXPECT_EQ(*again->volumes.back().option("auth.addr./bricks/rep3/b1.allow"), "#x");
  // No boolean: counts as the default, which is off.
  EXPECT_EQ(client_volfile(volume, false).find("rep3-io-cache"), nullptr);
}

TEST(Generation, IsInEveryGraphThatLeadsToBricks) {
  Volume volume{.name = "v", .type = VolumeType::replicate, .replica = 2};
  for (const std::uint32_t id : {0U, 1U})
    volume.bricks.push_back({.host = "h" + std::to_string(id), .path = "/b", .id = id});
  for (const Volfile& volfile :
       {client_volfile(volume, false), self_heal_volfile(volume), rebalance_volfile(volume),
        georep_worker_volfile(volume, {}, {}, 0), georep_receiver_volfile(volume, {})})
    for (const VolumeBlock& block : volfile.volumes)
      EXPECT_EQ(block.option("ashlar.generation") != nullptr, block.name.starts_with("v-client-"))
          << block.name << " below " << volfile.volumes.back().name;
}

TEST(BrickPlace, IsTheSameInTheVolumeAndInItsClientGraph) {
  std::vector<Volume> volumes;
  for (const Recording& recording : recordings()) volumes.push_back(volume_of(recording));
  Volume& thin =
      volumes.emplace_back(Volume{.name = "v", .type = VolumeType::replicate, .replica = 2});
  for (const std::uint32_t id : {0U, 1U, 3U, 4U})
    thin.bricks.push_back({.host = "h" + std::to_string(id), .path = "/b", .id = id});
  thin.thin_arbiters.push_back({.host = "t", .path = "/t"});
  for (const Volume& volume : volumes) {
    GraphSpec spec;
    const Volfile volfile = client_volfile(volume, false);
    for (const VolumeBlock& block : volfile.volumes) {
      spec.push_back({block.name, block.type, {}, block.subvolumes});
      for (const VolfileOption& option : block.options)
        spec.back().options[option.key] = option.value;
    }
    add_places(spec);
    for (const Brick& brick : volume.bricks) {
      const auto leaf = std::ranges::find(spec, volume.name + "-client-" + std::to_string(brick.id),
                                          &XlatorSpec::name);
      ASSERT_NE(leaf, spec.end());
      EXPECT_EQ(leaf->options["ashlar.place"], place_of(volume, brick));
    }
  }
}

}  // namespace
}  // namespace ashlar
