#include "volfiles/volume_options.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace ashlar {
namespace {

Volume volume_of(VolumeType type) {
  Volume volume{.name = "vol", .type = type};
  if (type == VolumeType::replicate) volume.replica = 3;
  return volume;
}

std::string set_error(std::string_view key, std::string_view value,
                      VolumeType type = VolumeType::replicate) {
  const auto setting = validate_volume_setting(volume_of(type), key, value);
  return setting ? "accepted as " + setting->key + "=" + setting->value : setting.error().detail;
}

TEST(VolumeOptions, TableHasEachKeyOnceAndDefaultsThatFit) {
  std::set<std::string_view> keys;
  for (const VolumeOption& option : volume_options()) {
    EXPECT_TRUE(keys.insert(option.key).second) << option.key << " stands twice";
    EXPECT_FALSE(option.help.empty()) << option.key;
    // GlusterFS stores this one key without a domain.
    EXPECT_EQ(option.key.contains('.'), option.key != "nfs-ganesha") << option.key;
    const bool is_settable =
        option.scope != OptionScope::command && option.type != OptionType::read_only;
    if (!option.default_value || option.default_value->empty() || !is_settable) continue;
    // These stand for a place that depends on the brick, or for "no server quorum".
    if (option.key == "changelog.changelog-dir") continue;
    if (option.key == "cluster.server-quorum-type") continue;
    const Result<std::string> checked = validate_option(option, *option.default_value);
    EXPECT_TRUE(checked) << option.key << ": " << describe(checked.error());
  }
  EXPECT_EQ(keys.size(), 427u);
}

TEST(VolumeOptions, ListsWhatHelpAndGetShow) {
  const auto count = [](bool VolumeOption::* flag) {
    return std::ranges::count(volume_options(), true, flag);
  };
  // GlusterFS repeats features.ctime in `set help`, and six keys in `get all`.
  EXPECT_EQ(count(&VolumeOption::is_in_help), 254);
  EXPECT_EQ(count(&VolumeOption::is_in_get), 336);
}

TEST(FindOption, TakesFullKeysAndUnambiguousEndings) {
  EXPECT_EQ(find_option("performance.cache-size")->key, "performance.cache-size");
  EXPECT_EQ(find_option("cache-size")->key, "performance.cache-size");
  EXPECT_EQ(find_option("self-heal-daemon")->key, "cluster.self-heal-daemon");
  EXPECT_EQ(find_option("read-only")->key, "features.read-only");
  EXPECT_EQ(find_option("event-threads"), nullptr) << "client., server. and nfs. have one";
  EXPECT_EQ(find_option("PERFORMANCE.IO-CACHE"), nullptr);
  EXPECT_EQ(find_option(""), nullptr);
}

TEST(SuggestOption, NamesTheNearestKeys) {
  EXPECT_EQ(suggest_option("performance.cache-siz"), "Did you mean performance.cache-size?");
  EXPECT_EQ(suggest_option("cluster.data-selfheal"), "Did you mean cluster.data-self-heal?");
  EXPECT_EQ(suggest_option("no.such.option"), "Did you mean nfs.drc-size or ...mem-factor?");
  EXPECT_EQ(suggest_option("no.such"), "Did you mean nfs.acl or ...drc?");
  EXPECT_EQ(suggest_option("PERFORMANCE.IO-CACHE"), "Did you mean auth.allow or ...reject?");
  EXPECT_EQ(suggest_option("event-threads"),
            "Did you mean client.event-threads or nfs.event-threads?");
  EXPECT_FALSE(suggest_option(std::string(100'000, 'x')).empty());
}

TEST(EffectiveValue, IsWhatWasSetOrTheDefault) {
  Volume volume = volume_of(VolumeType::replicate);
  EXPECT_EQ(effective_value(volume, "network.ping-timeout"), "42");
  EXPECT_EQ(effective_value(volume, "cluster.quorum-type"), "auto");
  EXPECT_EQ(effective_value(volume, "no.such"), "");
  volume.options["network.ping-timeout"] = "20";
  EXPECT_EQ(effective_value(volume, "network.ping-timeout"), "20");
  volume.replica = 2;
  EXPECT_EQ(effective_value(volume, "cluster.quorum-type"), "none");
}

TEST(IsEnabled, CountsNonsenseAsTheDefault) {
  Volume volume = volume_of(VolumeType::distribute);
  EXPECT_TRUE(is_enabled(volume, "performance.write-behind"));
  volume.options["performance.write-behind"] = "perhaps";
  EXPECT_TRUE(is_enabled(volume, "performance.write-behind"));
  volume.options["performance.write-behind"] = "No";
  EXPECT_FALSE(is_enabled(volume, "performance.write-behind"));
}

TEST(ValidateVolumeSetting, StoresTheValueAsTypedWithoutBlanks) {
  EXPECT_EQ(set_error("cache-size", "32 MB"), "accepted as performance.cache-size=32MB");
  EXPECT_EQ(set_error("performance.io-cache", "ON"), "accepted as performance.io-cache=ON");
  EXPECT_EQ(set_error("client.event-threads", "0x4"), "accepted as client.event-threads=0x4");
  EXPECT_EQ(set_error("network.ping-timeout", "1m"), "accepted as network.ping-timeout=1m");
  for (const char* list : {"*", "10.0.0.0/8,!host-1", "/(10.0.0.1),/sub(a.b|::1)", "/sub"})
    EXPECT_EQ(set_error("auth.allow", list), std::string("accepted as auth.allow=") + list);
  EXPECT_EQ(set_error("user.note", "hello world"), "accepted as user.note=hello world");
}

TEST(ValidateVolumeSetting, BlanksSeparateTheItemsOfLists) {
  const auto stored = [](const std::string& key, std::string_view value) {
    const std::string said = set_error(key, value), accepted = "accepted as " + key + "=";
    return said.starts_with(accepted) ? said.substr(accepted.size()) : said;
  };
  for (const char* key : {"auth.allow", "auth.reject", "auth.ssl-allow", "nfs.rpc-auth-allow",
                          "performance.xattr-cache-list", "debug.error-fops"})
    for (const char* typed : {"a b", "a, b", " a ,b ", "a\tb"})
      EXPECT_EQ(stored(key, typed), "a,b");
  EXPECT_EQ(stored("auth.allow", "/a(x y) /b (x, y | z), w"), "/a(x|y),/b(x|y|z),w");
  EXPECT_EQ(stored("auth.allow", "w /my files(x), /open"), "w,/my files(x),/open");
  EXPECT_EQ(stored("ssl.cipher-list", "HIGH !MD5"), "HIGH:!MD5");
  for (const char* typed : {"/open x", "/a /b(x)", "10.0.0.0 /24"})
    EXPECT_TRUE(stored("auth.allow", typed).contains("is ambiguous")) << typed;
  EXPECT_TRUE(stored("auth.allow", "/a(x y").contains("closing parenthesis"));
}

struct Refusal {
  const char* name;
  const char* key;
  const char* value;
  const char* text;
};

class RefusedSetting : public testing::TestWithParam<Refusal> {};

TEST_P(RefusedSetting, SaysWhatGlusterFsSays) {
  EXPECT_EQ(set_error(GetParam().key, GetParam().value), GetParam().text);
}

// Texts recorded from GlusterFS 10.3.
const Refusal refusals[] = {
    {"Boolean", "performance.io-cache", "maybe",
     "Error, Validation Failed: 'maybe' is not a valid boolean value for performance.io-cache"},
    {"Address", "auth.allow", "10.0.0.*,not;an;address",
     "option auth.allow: 'not;an;address' is not an address, a host name or a pattern of them"},
    {"AddressOfADirectory", "auth.allow", "/(10.0.0.1|a b$)",
     "option auth.allow: 'b$' is not an address, a host name or a pattern of them"},
    {"BooleanOfAnXlator", "diagnostics.latency-measurement", "maybe",
     "option latency-measurement maybe: 'maybe' is not a valid boolean value"},
    {"Enumeration", "cluster.quorum-type", "foo",
     "option quorum-type foo: 'foo' is not valid (possible options are none, auto, fixed.)"},
    {"LogLevel", "diagnostics.client-log-level", "BOGUS",
     "option log-level BOGUS: 'BOGUS' is not valid (possible options are DEBUG, WARNING, ERROR, "
     "INFO, CRITICAL, NONE, TRACE.)"},
    {"Time", "network.ping-timeout", "abc",
     "invalid time format \"abc\" in \"option ping-timeout\""},
    {"CompoundTime", "network.ping-timeout", "1m30s",
     "invalid time format \"1m30s\" in \"option ping-timeout\""},
    {"TimeRange", "network.ping-timeout", "5000",
     "'5000' in 'option ping-timeout 5000' is out of range [0 - 1013]"},
    {"Percent", "cluster.min-free-disk", "120%",
     "'120.000000' in 'option min-free-disk 120%' is out of range [0 - 100]"},
    {"SizeRange", "performance.cache-size", "1KB",
     "'1024' in 'option cache-size 1KB' is out of range [4194304 - inf]"},
    {"Size", "performance.cache-size", "lots",
     "invalid number format \"lots\" in option \"cache-size\""},
    {"Unknown", "performance.cache-siz", "32MB",
     "option : performance.cache-siz does not exist\nDid you mean performance.cache-size?"},
    {"ClusterOption", "cluster.brick-multiplex", "on", "Not a valid option for single volume"},
    {"ClusterOpVersion", "cluster.op-version", "1",
     "Option \"cluster.op-version\" is not valid for a single volume"},
    {"Quota", "features.quota", "on",
     " 'gluster volume set <VOLNAME> features.quota on' is deprecated. Use 'gluster volume quota "
     "<VOLNAME> enable' instead."},
    {"InodeQuota", "features.inode-quota", "on",
     " 'gluster volume set <VOLNAME> features.inode-quota on' is deprecated. Use 'gluster volume "
     "inode-quota <VOLNAME> enable' instead."},
    {"Bitrot", "features.bitrot", "on",
     " 'gluster volume set <VOLNAME> features.bitrot' is invalid command. Use 'gluster volume "
     "bitrot <VOLNAME> {enable|disable}' instead."},
    {"GranularHeal", "cluster.granular-entry-heal", "on",
     " 'gluster volume set <VOLNAME> cluster.granular-entry-heal {enable, disable}' is not "
     "supported. Use 'gluster volume heal <VOLNAME> granular-entry-heal {enable, disable}' "
     "instead."},
};

INSTANTIATE_TEST_SUITE_P(VolumeOptions, RefusedSetting, testing::ValuesIn(refusals),
                         [](const auto& param) { return std::string(param.param.name); });

TEST(ValidateVolumeSetting, KeepsOptionsToTheVolumeTypesTheyAreFor) {
  EXPECT_EQ(set_error("cluster.self-heal-daemon", "off", VolumeType::distribute),
            "Volume vol is not of replicate type");
  EXPECT_EQ(set_error("cluster.shd-max-threads", "8", VolumeType::disperse),
            "Cannot set cluster.shd-max-threads for a non-replicate volume.");
  EXPECT_EQ(set_error("disperse.shd-max-threads", "8", VolumeType::disperse),
            "accepted as disperse.shd-max-threads=8");
}

TEST(ValidateVolumeSetting, RefusesWhatWouldBreakTheConfiguration) {
  EXPECT_NE(set_error("user.note", "a\nb").find("control characters"), std::string::npos);
  EXPECT_NE(set_error("auth.allow", "a\nb").find("control characters"), std::string::npos);
  EXPECT_NE(set_error("auth.allow", "  ").find("has no value"), std::string::npos);
}

TEST(ValidateVolumeSetting, ChecksTheRarerTypes) {
  EXPECT_NE(set_error("server.statedump-path", "tmp").find("not an absolute path"),
            std::string::npos);
  EXPECT_NE(set_error("features.snapshot-directory", "snaps").find("is not a dot"),
            std::string::npos);
  EXPECT_NE(set_error("performance.cache-priority", "*.jpg").find("PATTERN:PRIORITY"),
            std::string::npos);
  EXPECT_EQ(set_error("performance.cache-priority", "*.jpg:1,*.c:10"),
            "accepted as performance.cache-priority=*.jpg:1,*.c:10");
  EXPECT_EQ(set_error("cluster.rebal-throttle", "3"), "accepted as cluster.rebal-throttle=3");
  EXPECT_EQ(set_error("cluster.rebal-throttle", "lazy"), "accepted as cluster.rebal-throttle=lazy");
  EXPECT_NE(set_error("cluster.rebal-throttle", "0").find("is not valid"), std::string::npos);
  EXPECT_EQ(set_error("config.transport", "tcp,rdma"), "accepted as config.transport=tcp,rdma");
  EXPECT_NE(set_error("config.transport", "udp").find("not a transport"), std::string::npos);
  EXPECT_EQ(set_error("storage.create-mask", "0755"), "accepted as storage.create-mask=0755");
  EXPECT_NE(set_error("storage.create-mask", "01000").find("out of range [0 - 511]"),
            std::string::npos);
}

TEST(ValidateClusterSetting, TakesClusterOptionsOnly) {
  EXPECT_EQ(validate_cluster_setting("cluster.brick-multiplex", "on")->value, "on");
  EXPECT_EQ(validate_cluster_setting("performance.io-cache", "on").error().detail,
            "Not a valid option for all volumes");
  EXPECT_EQ(validate_cluster_setting("cluster.op-version", "abc").error().detail,
            "invalid number format \"abc\" in option \"cluster.op-version\"");
  EXPECT_FALSE(validate_cluster_setting("cluster.max-op-version", "1"));
  EXPECT_FALSE(validate_cluster_setting("user.x", "1"));
}

}  // namespace
}  // namespace ashlar
