// Graphs of volumes with options set, against what GlusterFS made of the same commands.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "volfiles/generate.h"
#include "volfiles/recorded.h"
#include "volfiles/volume_options.h"

namespace ashlar {
namespace {

namespace fs = std::filesystem;

// The 2 × 3 volume whose options were set one at a time.
Volume volume_og() {
  Volume volume{.name = "og", .type = VolumeType::replicate, .replica = 3};
  for (std::uint32_t i = 0; i < 6; ++i) {
    volume.bricks.push_back({.host = "node" + std::to_string(i % 3 + 1),
                             .path = "/bricks/og/b" + std::to_string(i + 1),
                             .id = i});
  }
  set_creation_options(volume);
  recorded::adopt_identity(volume, recorded::folder() / "opt" / "base.brick.vol");
  return volume;
}

// A distribute volume over three nodes.
Volume volume_zz() {
  Volume volume{.name = "zz"};
  for (std::uint32_t i = 0; i < 3; ++i) {
    const std::string number = std::to_string(i + 1);
    volume.bricks.push_back({.host = "node" + number, .path = "/bricks/zz/b" + number, .id = i});
  }
  set_creation_options(volume);
  volume.options["cluster.rebal-throttle"] = "lazy";
  recorded::adopt_identity(volume, recorded::folder() / "opt" / "compression.brick.vol");
  return volume;
}

// What `volume set V group NAME` stands for.
const std::map<std::string, std::vector<VolfileOption>>& groups() {
  static const std::vector<VolfileOption> invalidation = {
      {"features.cache-invalidation", "on"},
      {"features.cache-invalidation-timeout", "600"},
      {"network.inode-lru-limit", "200000"}};
  static const auto with = [](std::vector<VolfileOption> options,
                              const std::vector<VolfileOption>& more) {
    options.insert(options.end(), more.begin(), more.end());
    return options;
  };
  static const std::vector<VolfileOption> metadata_cache =
      with(invalidation, {{"performance.stat-prefetch", "on"},
                          {"performance.cache-invalidation", "on"},
                          {"performance.md-cache-timeout", "600"}});
  static const std::vector<VolfileOption> nl_cache =
      with(invalidation, {{"performance.nl-cache", "on"}, {"performance.nl-cache-timeout", "600"}});
  static const std::map<std::string, std::vector<VolfileOption>> all = {
      {"metadata-cache", metadata_cache},
      {"nl-cache", nl_cache},
      {"samba", with(with(metadata_cache, nl_cache), {{"performance.cache-samba-metadata", "on"},
                                                      {"performance.readdir-ahead", "on"},
                                                      {"performance.parallel-readdir", "on"},
                                                      {"performance.write-behind", "off"}})},
      {"db-workload",
       {{"performance.open-behind", "on"},
        {"performance.write-behind", "off"},
        {"performance.stat-prefetch", "off"},
        {"performance.quick-read", "off"},
        {"performance.strict-o-direct", "on"},
        {"performance.read-ahead", "off"},
        {"performance.io-cache", "off"},
        {"performance.readdir-ahead", "off"},
        {"performance.client-io-threads", "on"},
        {"server.event-threads", "4"},
        {"client.event-threads", "4"},
        {"performance.read-after-open", "yes"}}},
      {"virt",
       {{"performance.quick-read", "off"},
        {"performance.read-ahead", "off"},
        {"performance.io-cache", "off"},
        {"performance.low-prio-threads", "32"},
        {"network.remote-dio", "disable"},
        {"performance.strict-o-direct", "on"},
        {"cluster.eager-lock", "enable"},
        {"cluster.quorum-type", "auto"},
        {"cluster.server-quorum-type", "server"},
        {"cluster.data-self-heal-algorithm", "full"},
        {"cluster.locking-scheme", "granular"},
        {"cluster.shd-max-threads", "8"},
        {"cluster.shd-wait-qlength", "10000"},
        {"features.shard", "on"},
        {"user.cifs", "off"},
        {"cluster.choose-local", "off"},
        {"client.event-threads", "4"},
        {"server.event-threads", "4"},
        {"performance.client-io-threads", "on"},
        {"network.ping-timeout", "20"},
        {"server.tcp-user-timeout", "20"},
        {"server.keepalive-time", "10"},
        {"server.keepalive-interval", "2"},
        {"server.keepalive-count", "5"},
        {"cluster.lookup-optimize", "off"}}},
      {"gluster-block",
       {{"performance.quick-read", "off"},
        {"performance.read-ahead", "off"},
        {"performance.io-cache", "off"},
        {"performance.stat-prefetch", "off"},
        {"performance.open-behind", "off"},
        {"performance.readdir-ahead", "off"},
        {"performance.strict-o-direct", "on"},
        {"performance.client-io-threads", "on"},
        {"performance.io-thread-count", "32"},
        {"performance.high-prio-threads", "32"},
        {"performance.normal-prio-threads", "32"},
        {"performance.low-prio-threads", "32"},
        {"performance.least-prio-threads", "4"},
        {"client.event-threads", "8"},
        {"server.event-threads", "8"},
        {"network.remote-dio", "disable"},
        {"cluster.eager-lock", "enable"},
        {"cluster.quorum-type", "auto"},
        {"cluster.data-self-heal-algorithm", "full"},
        {"cluster.locking-scheme", "granular"},
        {"cluster.shd-max-threads", "8"},
        {"cluster.shd-wait-qlength", "10000"},
        {"features.shard", "on"},
        {"features.shard-block-size", "64MB"},
        {"user.cifs", "off"},
        {"server.allow-insecure", "on"},
        {"cluster.choose-local", "off"},
        {"cluster.lookup-optimize", "off"}}},
  };
  return all;
}

void set_checked(Volume& volume, const std::string& key, const std::string& value) {
  const Result<OptionSetting> setting = validate_volume_setting(volume, key, value);
  ASSERT_TRUE(setting) << key << ": " << describe(setting.error());
  volume.options[setting->key] = setting->value;
}

// Does to the volume what the sample's comment says was done.
void replay(Volume& volume, const std::vector<std::string>& words) {
  const auto set = std::ranges::adjacent_find(words, [](const auto& first, const auto& second) {
    return first == "volume" && second == "set";
  });
  if (std::ranges::find(words, "remove-brick") != words.end()) {
    volume.bricks.back().is_decommissioned = true;
  }
  if (set == words.end()) return;
  // A reset between the recordings had dropped what new replicate volumes have.
  volume.options.erase("performance.client-io-threads");
  for (auto word = set + 3; word + 1 < words.end(); word += 2) {
    if (*word != "group") {
      set_checked(volume, word[0], word[1]);
      continue;
    }
    for (const auto& [key, value] : groups().at(word[1])) set_checked(volume, key, value);
  }
}

std::vector<std::string> option_samples() {
  std::vector<std::string> files;
  for (const auto& entry : fs::directory_iterator(recorded::folder() / "opt")) {
    files.push_back(entry.path().filename());
  }
  std::ranges::sort(files);
  return files;
}

class OptionSample : public testing::TestWithParam<std::string> {};

TEST_P(OptionSample, IsWhatTheCommandLeadsTo) {
  const fs::path file = recorded::folder() / "opt" / GetParam();
  const std::vector<std::string> words = recorded::command(file);
  const bool is_zz = std::ranges::find(words, "zz") != words.end();
  Volume volume = is_zz ? volume_zz() : volume_og();
  replay(volume, words);
  // Recorded with an option of an earlier command still set.
  if (GetParam() == "quick.client.vol") volume.options["performance.read-after-open"] = "yes";

  const std::string part = fs::path(GetParam()).stem().extension();  // NAME.PART.vol
  Volfile generated;
  if (part == ".brick") {
    generated = brick_volfile(volume, volume.bricks.front(), is_zz ? 1 : 2);
  } else if (part == ".client") {
    generated = client_volfile(volume, false);
  } else if (part == ".rebalance") {
    generated = rebalance_volfile(volume);
  } else if (part == ".gfproxyd") {
    generated = gfproxyd_volfile(volume);
  } else if (part == ".gfproxy-client") {
    generated = gfproxy_client_volfile(volume);
  } else {
    FAIL() << "no generator for " << part;
  }
  recorded::restore_open_defaults(generated, volume);
  for (VolumeBlock& block : generated.volumes)
    std::erase_if(block.options, [](const auto& option) {
      return option.key == "ashlar.relay-peers" || option.key == "ashlar.generation" ||
             option.key == "ashlar.brick-count" || option.key == "ashlar.place" ||
             option.key == "ashlar.replicas" || option.key == "ashlar.trash" ||
             option.key == "ashlar.lead" || option.key == "ashlar.brick-id" ||
             option.key == "ashlar.pair-id" || option.key.starts_with("ashlar.partner");
    });
  const Result<Volfile> expected = parse_volfile(recorded::text(file), file.string());
  ASSERT_TRUE(expected);
  EXPECT_EQ(print_volfile(recorded::sorted(generated)), print_volfile(recorded::sorted(*expected)));
}

INSTANTIATE_TEST_SUITE_P(Volume, OptionSample, testing::ValuesIn(option_samples()),
                         [](const auto& param) {
                           std::string name = param.param;
                           for (char& c : name) c = std::isalnum(c) != 0 ? c : '_';
                           return name;
                         });

}  // namespace
}  // namespace ashlar
