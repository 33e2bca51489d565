#include <gtest/gtest.h>

#include "glusterfsd/command_line.h"

namespace ashlar {
namespace {

Result<Arguments> parse(std::vector<std::string> words) {
  words.insert(words.begin(), "glusterfs");
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return parse_arguments(static_cast<int>(words.size()), pointers.data());
}

/// The arguments of a mount with these words added.
Arguments mount(std::vector<std::string> words) {
  words.insert(words.end(), {"-s", "node1", "--volfile-id=v", "/mnt"});
  Result<Arguments> arguments = parse(std::move(words));
  EXPECT_TRUE(arguments) << describe(arguments.error());
  return arguments ? *std::move(arguments) : Arguments{};
}

/// Why these words, added to a mount, are refused.
std::string refusal(std::vector<std::string> words) {
  words.insert(words.end(), {"-s", "node1", "--volfile-id=v", "/mnt"});
  Result<Arguments> arguments = parse(std::move(words));
  EXPECT_FALSE(arguments);
  return arguments ? "" : arguments.error().detail;
}

TEST(Arguments, OfAMount) {
  const Arguments arguments = mount({"-s", "node2"});
  EXPECT_EQ(arguments.volfile_servers, (std::vector<std::string>{"node2", "node1"}));
  EXPECT_EQ(arguments.volfile_server_port, 24007);
  EXPECT_EQ(arguments.volfile_id, "v");
  EXPECT_EQ(arguments.mount_point, "/mnt");
  EXPECT_FALSE(arguments.is_brick());
  EXPECT_FALSE(arguments.foreground);
}

TEST(Arguments, OfABrickAsGlusterdStartsIt) {
  const auto arguments =
      parse({"-s", "node1", "--volfile-id", "v.node1.bricks-b1", "-p", "/run/b1.pid", "-S",
             "/run/b1.socket", "--brick-name", "/bricks/b1", "-l", "/log/b1.log", "--brick-port",
             "49152", "--process-name", "brick", "--xlator-option", "v-server.listen-port=49152"});
  ASSERT_TRUE(arguments) << describe(arguments.error());
  EXPECT_TRUE(arguments->is_brick());
  EXPECT_EQ(arguments->brick_name, "/bricks/b1");
  EXPECT_EQ(arguments->brick_port, 49152);
  EXPECT_EQ(arguments->pid_file, "/run/b1.pid");
  EXPECT_EQ(arguments->socket_file, "/run/b1.socket");
  ASSERT_EQ(arguments->overrides.size(), 1u);
  EXPECT_EQ(arguments->overrides[0].pattern, "v-server");
  EXPECT_EQ(arguments->overrides[0].key, "listen-port");
  EXPECT_EQ(arguments->overrides[0].value, "49152");
}

TEST(Arguments, MayStandAfterTheMountPoint) {
  const auto arguments = parse({"/mnt", "--volfile=/v.vol", "--read-only"});
  ASSERT_TRUE(arguments) << describe(arguments.error());
  EXPECT_EQ(arguments->mount_point, "/mnt");
  EXPECT_TRUE(arguments->mount.read_only);
}

TEST(Arguments, BareFlagsAreOn) {
  EXPECT_TRUE(mount({"--enable-ino32"}).mount.enable_ino32);
  EXPECT_FALSE(mount({"--enable-ino32=no"}).mount.enable_ino32);
  EXPECT_FALSE(mount({"--use-readdirp=off"}).mount.use_readdirp);
  EXPECT_TRUE(mount({"--no-root-squash"}).no_root_squash);
  EXPECT_FALSE(mount({"--no-root-squash=disable"}).no_root_squash);
}

TEST(Arguments, AnImmutableMountIsReadOnlyAndUsesThePageCache) {
  EXPECT_TRUE(refusal({"--immutable"}).contains("must be read-only"));
  EXPECT_TRUE(refusal({"--immutable", "--read-only", "--direct-io-mode"}).contains("page cache"));
  const MountOptions options = mount({"--immutable", "--read-only", "--entry-timeout=1"}).mount;
  EXPECT_TRUE(options.immutable && options.acl);
  EXPECT_EQ(options.entry_timeout_s, 1);
  EXPECT_EQ(options.attribute_timeout_s, 60);
  EXPECT_FALSE(mount({"--read-only"}).mount.immutable);
}

TEST(Arguments, AMountOfASnapshotIsImmutableUnlessAnOptionSaysOtherwise) {
  const auto is_immutable = [](const std::string& option) {
    return parse({"-s", "node1", "--volfile-id=/snaps/s/v", "--read-only", option, "/mnt"})
        .value()
        .mount.immutable;
  };
  EXPECT_TRUE(is_immutable("--acl"));
  EXPECT_FALSE(is_immutable("--immutable=no"));
  EXPECT_FALSE(is_immutable("--direct-io-mode=on"));
}

TEST(Arguments, ThreeValuedFlagsKnowAuto) {
  using Mount = MountOptions;
  EXPECT_EQ(mount({"--direct-io-mode"}).mount.direct_io, Mount::DirectIo::on);
  EXPECT_EQ(mount({"--direct-io-mode=disable"}).mount.direct_io, Mount::DirectIo::off);
  EXPECT_EQ(mount({"--direct-io-mode=auto"}).mount.direct_io, Mount::DirectIo::automatic);
  EXPECT_EQ(mount({"--fopen-keep-cache=true"}).mount.fopen_keep_cache, Mount::KeepCache::on);
  EXPECT_EQ(mount({"--fopen-keep-cache=auto"}).mount.fopen_keep_cache, Mount::KeepCache::automatic);
}

TEST(Arguments, TimeoutsMayBeFractions) {
  EXPECT_EQ(mount({"--attribute-timeout=0.5"}).mount.attribute_timeout_s, 0.5);
  EXPECT_EQ(mount({"--entry-timeout=600"}).mount.entry_timeout_s, 600);
  EXPECT_EQ(mount({"--negative-timeout=0"}).mount.negative_timeout_s, 0);
}

TEST(Arguments, DebugStaysInTheForegroundAndLogsThere) {
  const Arguments arguments = mount({"--debug"});
  EXPECT_TRUE(arguments.foreground);
  EXPECT_EQ(arguments.log_level, LogLevel::debug);
  EXPECT_EQ(arguments.log_file, "-");
}

TEST(Arguments, OverridesDivideAtTheFirstDotAndTheFirstEqualsSign) {
  const Arguments arguments = mount({"--xlator-option=*-client-*.transport.socket.x=a=b.c"});
  ASSERT_EQ(arguments.overrides.size(), 1u);
  EXPECT_EQ(arguments.overrides[0].pattern, "*-client-*");
  EXPECT_EQ(arguments.overrides[0].key, "transport.socket.x");
  EXPECT_EQ(arguments.overrides[0].value, "a=b.c");
}

TEST(Arguments, RefusalsNameTheOptionAndWhatIsExpected) {
  EXPECT_EQ(refusal({"--log-level=loud"}),
            "--log-level=loud: expected one of DEBUG, WARNING, ERROR, INFO, CRITICAL, TRACE, NONE");
  EXPECT_EQ(refusal({"--volfile-server-port=0"}),
            "--volfile-server-port=0: expected a port from 1 to 65535");
  EXPECT_EQ(refusal({"--entry-timeout=-1"}),
            "--entry-timeout=-1: expected a number of seconds, or a duration such as 90s, 10min, "
            "1h30m, 2d or 1w");
  EXPECT_EQ(refusal({"--gid-timeout=0.5"}),
            "--gid-timeout=0.5: expected a duration in whole seconds, such as 90s or 10min");
  EXPECT_EQ(refusal({"--background-qlen=5"}),
            "--background-qlen=5: expected a number from 16 to 65536");
  EXPECT_EQ(refusal({"--xlator-option=no-dot"}),
            "--xlator-option=no-dot: expected XLATOR-NAME.OPTION=VALUE");
}

TEST(Arguments, RefuseWhatTheyCannotMean) {
  for (const char* word :
       {"--use-readdirp=perhaps", "--volfile-server-port=x", "--attribute-timeout=1x",
        "--lru-limit=-1", "--xlator-option=.a=b", "--direct-io-mode=7", "--client-pid=x"}) {
    const std::string name = std::string(word).substr(0, std::string_view(word).find('='));
    EXPECT_NE(refusal({word}).find(name), std::string::npos) << word;
  }
}

TEST(Arguments, SayWhatIsNotBuilt) {
  for (const char* word : {"--thin-client", "--worm", "--dump-fuse=/x"})
    EXPECT_NE(refusal({word}).find("not built"), std::string::npos) << word;
}

TEST(Arguments, LeaveSecureManagementToTheFile) {
  EXPECT_NE(refusal({"--secure-mgmt=on"}).find("make /var/lib/glusterd/secure-access"),
            std::string::npos);
}

TEST(Arguments, NoteWhatHasNoEffect) {
  const Arguments arguments = mount({"--io-engine=posix", "--volfile-max-fetch-attempts=3"});
  ASSERT_EQ(arguments.without_effect.size(), 2u);
  EXPECT_TRUE(arguments.without_effect[0].starts_with("--io-engine: "));
  EXPECT_TRUE(arguments.without_effect[1].starts_with("--volfile-max-fetch-attempts: "));
}

TEST(Arguments, NeedAVolfile) {
  EXPECT_EQ(parse({"/mnt"}).error().detail,
            "no volfile: give --volfile-server=SERVER or --volfile=FILE");
  EXPECT_EQ(parse({"-s", "h", "/mnt"}).error().detail, "no volume: give --volfile-id=VOLUME");
  EXPECT_NE(parse({"-f", "x", "/mnt", "more"}).error().detail.find("\"more\""), std::string::npos);
}

TEST(Arguments, UnknownOnesPointToTheHelp) {
  EXPECT_EQ(refusal({"--colour"}), "see glusterfs --help for what it understands");
  EXPECT_EQ(refusal({"-x"}), "see glusterfs --help for what it understands");
}

TEST(Arguments, AnswerQuestionsWithoutAVolfile) {
  for (const char* word : {"--version", "-V", "--help", "-?", "--print-logdir",
                           "--print-statedumpdir", "--print-xlatordir", "--print-libexecdir"}) {
    const auto arguments = parse({word});
    ASSERT_TRUE(arguments) << word;
    EXPECT_TRUE(arguments->answer.ends_with('\n')) << word;
  }
  EXPECT_TRUE(parse({"--version"})->answer.starts_with("glusterfs 10.3"));
}

}  // namespace
}  // namespace ashlar
