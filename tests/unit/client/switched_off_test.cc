// The graphs of clients and bricks lack the features that volume_options.tsv says are switched off.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "client/implicit_xlators.h"
#include "volfiles/generate.h"
#include "volfiles/option_lists.h"
#include "volfiles/volume_options.h"

namespace ashlar {
namespace {

GraphSpec with_implicit_xlators(const Volfile& volfile) {
  GraphSpec spec;
  for (const VolumeBlock& block : volfile.volumes) {
    spec.push_back({.name = block.name, .type = block.type, .children = block.subvolumes});
    for (const VolfileOption& option : block.options)
      spec.back().options[option.key] = option.value;
  }
  add_implicit_xlators(spec, {});
  return spec;
}

/// The features that a volume with write delegations and these options does not get.
std::set<std::string> missing_features(std::map<std::string, std::string> options) {
  options["performance.delegations"] = "write";
  const Volume volume{.name = "v", .bricks = {{.host = "h", .path = "/b"}}, .options = options};
  const GraphSpec client = with_implicit_xlators(client_volfile(volume, true));
  const GraphSpec brick = with_implicit_xlators(brick_volfile(volume, volume.bricks[0], 1));
  const XlatorSpec* cache = find_type(client, "performance/delegations");
  const std::string& grant = find_type(brick, "features/delegations")->options.at("grant");
  std::set<std::string> missing;
  if (!cache || cache->options.at("mode") == "off" || grant == "none")
    missing.insert("delegations");
  else if (grant == "read" || cache->options.at("mode") == "read")
    missing.insert("write-delegations");
  if (!find_type(client, "performance/new-files")) missing.insert("new-files");
  return missing;
}

std::string other_value(const VolumeOption& option) {
  if (option.type == OptionType::xlator_key) return "posix";
  if (option.key == "locks.mandatory-locking") return "forced";
  if (option.type == OptionType::integer) return "0700";
  return is_default(option, "on") ? "off" : "on";
}

TEST(SwitchedOff, TheTableNamesExactlyTheOptionsThatTakeAFeatureOutOfTheGraphs) {
  EXPECT_EQ(missing_features({}), std::set<std::string>{});
  for (const VolumeOption& option : volume_options()) {
    if (option.support != OptionSupport::works) continue;
    std::set<std::string> listed;
    for (const char* feature : {"delegations", "write-delegations", "new-files"})
      if (lists(option.switches_off, feature)) listed.insert(feature);
    EXPECT_EQ(missing_features({{std::string(option.key), other_value(option)}}), listed)
        << option.key;
  }
}

TEST(SwitchedOff, AnotherSpellingOfTheDefaultSwitchesNothingOff) {
  EXPECT_EQ(missing_features({{"server.root-squash", "no"}, {"client.send-gids", "true"}}),
            std::set<std::string>{});
}

}  // namespace
}  // namespace ashlar
