#include "volfiles/option_input.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "volfiles/option_support.h"

namespace ashlar {
namespace {

std::string respelled(std::string_view key, std::string_view value) {
  const Result<OptionSetting> setting = respell_setting(key, value);
  return setting ? setting->key + "=" + setting->value : setting.error().detail;
}

std::string group_of(std::string_view text) {
  const auto settings = parse_option_group(text, "g");
  if (!settings) return settings.error().detail;
  std::string joined;
  for (const auto& [key, value] : *settings) joined.append(key).append("=").append(value) += ';';
  return joined;
}

TEST(OptionInput, CommonSpellingsBecomeValid) {
  for (const char* size : {"1G", "1g", "1GiB", "1 gib", "1Gi", "1GB\r"})
    EXPECT_EQ(respelled("performance.cache-size", size), "performance.cache-size=1GB") << size;
  EXPECT_EQ(respelled("cluster.min-free-disk", "1.5T"), "cluster.min-free-disk=1.5TB");
  EXPECT_EQ(respelled("client-log-level", "warning"), "client-log-level=WARNING");
  EXPECT_EQ(respelled("cluster.quorum-type", "Auto"), "cluster.quorum-type=auto");
  EXPECT_EQ(respelled("network.ping-timeout:", "2 min"), "network.ping-timeout=2m");
}

TEST(OptionInput, QuantitiesBecomeWhatEveryReleaseReads) {
  EXPECT_EQ(respelled("network.ping-timeout", "1m30s"), "network.ping-timeout=90s");
  EXPECT_EQ(respelled("cluster.spare-after", "1.5h"), "cluster.spare-after=90m");
  EXPECT_EQ(respelled("performance.cache-size", ".5G"), "performance.cache-size=512MB");
  EXPECT_EQ(respelled("cluster.heal-timeout", "10min"), "cluster.heal-timeout=600");
  EXPECT_EQ(respelled("features.recycle-days", "2w"), "features.recycle-days=14");
  EXPECT_EQ(respelled("qos.background-share", "50%"), "qos.background-share=50");
}

TEST(OptionInput, RefusalsShowAValidValue) {
  EXPECT_THAT(respelled("performance.cache-size", "1Gbit"), testing::HasSubstr("such as 4096"));
  EXPECT_THAT(respelled("network.ping-timeout", "10ms"), testing::HasSubstr("such as 90s"));
  EXPECT_THAT(respelled("features.recycle-days", "1M"), testing::HasSubstr("whole days"));
  EXPECT_THAT(respelled("features.recycle-days", "030"), testing::HasSubstr("leading zero"));
}

TEST(OptionInput, TextsThatWouldLoseABlankAreRefused) {
  for (const char* key : {"features.recycle-exclude", "features.trash-eliminate-path",
                          "cluster.extra-hash-regex", "cluster.stripe-block-size"})
    EXPECT_THAT(respelled(key, "/my files:1MB"), testing::HasSubstr("contains a blank")) << key;
  EXPECT_TRUE(respell_setting("features.recycle-exclude", "*.o , *.tmp"));
  EXPECT_TRUE(respell_setting("debug.include-ops", "read write"));
}

TEST(OptionInput, ValidValuesStayAsTyped) {
  EXPECT_EQ(respelled("performance.cache-size", "256Mb"), "performance.cache-size=256Mb");
  EXPECT_EQ(respelled("user.note", " 1g "), "user.note= 1g ");
}

TEST(OptionInput, LongValuesAndPathsWithBlanksAreRefused) {
  const std::string longest(option_value_bytes_max, 'a');
  EXPECT_TRUE(respell_setting("user.note", longest));
  EXPECT_THAT(respelled("user.note", longest + "a"), testing::HasSubstr("too long"));
  EXPECT_THAT(respelled("user." + std::string(255, 'k'), "1"), testing::HasSubstr("too long"));
  EXPECT_THAT(respelled("ssl.own-cert", "/my certs/a.pem"), testing::HasSubstr("contains a blank"));
}

TEST(OptionInput, GroupsAreReadAsEditorsSaveThem) {
  EXPECT_EQ(group_of("\xef\xbb\xbf"
                     "ping-timeout = 20  # why\r\n\r\n  # comment\r\n\tuser.x=a #1"),
            "ping-timeout=20;user.x=a #1;");
  EXPECT_THAT(group_of("\nping-timeout 20\n"), testing::HasSubstr("Line 2 is not KEY=VALUE"));
  EXPECT_THAT(group_of("user.a=1\nnetwork.ping-timout=1\n"),
              testing::HasSubstr("Line 2: option network.ping-timout does not exist"));
  EXPECT_THAT(group_of("# nothing\n"), testing::HasSubstr("no line"));
  EXPECT_THAT(group_of("\xff\xfeu"), testing::HasSubstr("UTF-16"));
}

TEST(OptionSupport, OnlyOptionsThatDoNotWorkHaveAReason) {
  for (const VolumeOption& option : volume_options()) {
    EXPECT_EQ(option.reason.empty(), option.support == OptionSupport::works) << option.key;
    EXPECT_FALSE(enables_unbuilt(option, option.default_value.value_or("off"))) << option.key;
  }
  EXPECT_TRUE(enables_unbuilt(*find_option("nfs.disable"), "NO"));
  EXPECT_FALSE(enables_unbuilt(*find_option("nfs.disable"), "true"));
  EXPECT_TRUE(enables_unbuilt(*find_option("diagnostics.fop-sample-interval"), "5"));
}

TEST(OptionSupport, AStoredUnbuiltOptionIsIgnoredOnlyIfThatIsSafe) {
  Volume volume{.name = "v"};
  volume.options = {{"cluster.halo-enabled", "yes"}, {"config.gfproxyd", "on"}};
  EXPECT_TRUE(with_effective_options(volume).options.empty());
  EXPECT_TRUE(check_may_serve(volume));
  volume.options = {{"network.compression", "on"}};
  EXPECT_EQ(with_effective_options(volume).options, volume.options);
  EXPECT_THAT(check_may_serve(volume).error().detail,
              testing::HasSubstr("gluster volume set v network.compression off"));
}

}  // namespace
}  // namespace ashlar
