// The graphs that glusterd writes for a volume of one brick, built of the modules in the build
// tree: every type is there, every graph starts, and a client reaches its brick through both.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "core/graph.h"
#include "core/runtime/sim_lane.h"
#include "protocol/journal.h"
#include "rpc/transport/sim.h"
#include "tests/lib/places.h"
#include "tests/unit/xlators/temporary_brick.h"
#include "volfiles/generate.h"

namespace ashlar {
namespace {

struct Variant {
  std::string name;
  std::map<std::string, std::string> options;
};

/// Every switch that changes what is in a graph of one brick, as far as it is built.
const std::vector<Variant>& variants() {
  static const std::vector<Variant> all = {
      {"default", {}},
      {"journal", {{"changelog.changelog", "on"}, {"geo-replication.indexing", "on"}}},
      {"no_caches",
       {{"performance.write-behind", "off"},
        {"performance.readdir-ahead", "off"},
        {"performance.open-behind", "off"},
        {"performance.quick-read", "off"},
        {"performance.stat-prefetch", "off"},
        {"performance.client-io-threads", "off"}}},
      {"all_caches",
       {{"performance.read-ahead", "on"},
        {"performance.io-cache", "on"},
        {"performance.nl-cache", "on"},
        {"performance.readdir-ahead", "on"},
        {"performance.parallel-readdir", "on"}}},
      {"cache_invalidation",
       {{"features.cache-invalidation", "on"},
        {"features.cache-invalidation-timeout", "600"},
        {"performance.cache-invalidation", "on"},
        {"performance.md-cache-timeout", "600"},
        {"network.inode-lru-limit", "200000"}}},
      {"sharded", {{"features.shard", "on"}, {"features.shard-block-size", "4MB"}}},
      {"no_acl", {{"features.acl", "off"}}},
      {"no_ctime", {{"features.ctime", "off"}}},
      {"no_selinux", {{"features.selinux", "off"}}},
      {"profile",
       {{"diagnostics.latency-measurement", "on"}, {"diagnostics.count-fop-hits", "on"}}},
      {"squash",
       {{"server.root-squash", "off"},
        {"server.manage-gids", "on"},
        {"server.outstanding-rpc-limit", "128"}}},
      {"locks",
       {{"locks.trace", "off"},
        {"locks.mandatory-locking", "optimal"},
        {"features.locks-revocation-secs", "30"},
        {"features.locks-notify-contention-delay", "3"}}},
      {"storage",
       {{"storage.health-check-interval", "0"},
        {"storage.batch-fsync-delay-usec", "0"},
        {"storage.build-pgfid", "on"},
        {"storage.reserve", "2"}}},
      {"threads",
       {{"performance.io-thread-count", "32"},
        {"performance.least-prio-threads", "4"},
        {"client.event-threads", "8"},
        {"server.event-threads", "8"}}},
      {"traced_storage", {{"debug.trace", "posix"}, {"debug.log-history", "on"}}},
      {"traced_client", {{"debug.trace", "client"}, {"debug.log-history", "on"}}},
      {"faulty_storage", {{"debug.error-gen", "posix"}, {"debug.error-failure", "0%"}}},
      {"leases", {{"features.leases", "on"}}},
      {"slow_locks",
       {{"debug.delay-gen", "locks"},
        {"delay-gen.delay-percentage", "50%"},
        {"delay-gen.delay-duration", "1000"},
        {"delay-gen.enable", "write,lookup"}}},
  };
  return all;
}

class DefaultGraphTest : public testing::TestWithParam<Variant> {
 public:
  static constexpr const char* host = "server";

  void SetUp() override {
    log_sink::set_level(LogLevel::error);
    if (!brick.exists())
      GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
    volume = {.name = "v",
              .id = *Gfid::parse("9a6747f8-6256-44eb-b16a-5867869c3227"),
              .bricks = {{.host = host, .path = brick.path()}},
              .username = "3a9c9b0c-5f1c-4f6b-9d51-000000000001",
              .password = "3a9c9b0c-5f1c-4f6b-9d51-000000000002",
              .status = VolumeStatus::started};
    set_creation_options(volume);
    volume.options["diagnostics.brick-log-level"] = "ERROR";
    volume.options["diagnostics.client-log-level"] = "ERROR";
    ASSERT_TRUE(brick.set_volume_id(volume.id));
  }
  void TearDown() override { log_sink::set_level(LogLevel::info); }

  void admit_everybody() {
    volume.options["auth.allow"] = "*";
    volume.options["server.allow-insecure"] = "on";
  }

  void set_options(const Variant& variant) {
    for (const auto& [key, value] : variant.options) volume.options[key] = value;
  }
  GraphSpec brick_spec() const { return spec_of(brick_volfile(volume, volume.bricks[0], 1)); }
  GraphSpec client_spec(bool is_trusted) const {
    return spec_of(client_volfile(volume, is_trusted));
  }
  /// The volfile as a graph whose network is simulated.
  static GraphSpec spec_of(const Volfile& volfile) {
    GraphSpec spec;
    for (const VolumeBlock& block : volfile.volumes) {
      XlatorSpec one{.name = block.name, .type = block.type, .children = block.subvolumes};
      for (const VolfileOption& option : block.options) one.options[option.key] = option.value;
      if (block.type.starts_with("protocol/")) one.options["transport-type"] = "sim";
      if (block.type == "protocol/server") one.options["transport.sim.name"] = host;
      spec.push_back(std::move(one));
    }
    return spec;
  }

  Result<std::unique_ptr<Graph>> start(const GraphSpec& spec,
                                       const std::function<void(const Event&)>& listener = {}) {
    XlatorLoader loader(places::built_xlators());
    TRY(std::unique_ptr<Graph> graph, Graph::build(spec, loader, lane, 0, 1024));
    if (listener) graph->on_event(listener);
    if (Result<Void> up = graph->start(); !up) return std::unexpected(up.error());
    return graph;
  }
  void run(std::function<void()> body) {
    lane.spawn(std::move(body));
    lane.run();
  }
  /// A client graph over a brick graph; `body` gets the client, once it is connected.
  void with_both(bool is_trusted, const std::function<void(Graph&)>& body) {
    run([&] {
      auto server = start(brick_spec());
      ASSERT_TRUE(server) << describe(server.error());
      Condition changed;
      bool is_up = false;
      auto client = start(client_spec(is_trusted), [&](const Event& event) {
        is_up = std::holds_alternative<ChildUp>(event);
        changed.notify_all();
      });
      EXPECT_TRUE(client) << describe(client.error());
      if (client) {
        const Nanos deadline = lane.now() + std::chrono::seconds(30);
        EXPECT_EQ(changed.wait_until([&] { return is_up; }, deadline), Wake::signaled)
            << "the client does not reach the brick";
        if (is_up) body(**client);
        (*client)->stop();
      }
      (*server)->stop();
    });
  }

  SimLane lane{1};
  SimNetwork network{lane};
  TemporaryBrick brick;
  Volume volume;
};

INSTANTIATE_TEST_SUITE_P(Variants, DefaultGraphTest, testing::ValuesIn(variants()),
                         [](const auto& variant) { return variant.param.name; });

/// As send, for fops that must not fail.
template <class F>
typename F::Reply must(Graph& graph, F op) {
  Call call{.pid = 1};
  Result<typename F::Reply> reply = graph.top().fop(call, op);
  if (!reply) ADD_FAILURE() << F::name << ": " << describe(reply.error());
  return reply ? *std::move(reply) : typename F::Reply{};
}

void work(Graph& client) {
  InodeTable& inodes = client.inodes();
  const InodePtr root = inodes.root();
  must(client, Lookup{.loc = Loc::of(root)});
  Mkdir mkdir{.loc = Loc::of(root, "d"), .mode = 0755};
  mkdir.xdata.set_gfid(keys::gfid_req, client.lane().new_gfid());
  const InodePtr dir = inodes.intern(must(client, mkdir).stat);
  Create create{.loc = Loc::of(dir, "f"), .flags = O_RDWR | O_CREAT | O_EXCL, .mode = 0644};
  create.xdata.set_gfid(keys::gfid_req, client.lane().new_gfid());
  FdPtr fd = must(client, create).fd;
  ASSERT_TRUE(fd);
  const std::string text(100000, 'x');
  must(client, Write{.fd = fd, .data = Payload(IoBuf::copy_of(std::string_view(text)))});
  must(client, Fsync{.fd = fd});
  EXPECT_EQ(must(client, Read{.fd = fd, .size = 200000}).data.to_string(), text);
  EXPECT_EQ(must(client, Fstat{.fd = fd}).stat.size, text.size());
  must(client, Flush{.fd = fd});
  fd = {};
  Setxattr set{.loc = Loc::of(inodes.intern(must(client, Lookup{.loc = Loc::of(dir, "f")}).stat))};
  set.dict.set_bytes(DictKey("user.x"), "1");
  must(client, set);
  EXPECT_EQ(must(client, Getxattr{.loc = set.loc, .name_ = "user.x"}).dict.get_bytes("user.x"),
            "1");
  FdPtr open_dir = must(client, Opendir{.loc = Loc::of(dir)}).fd;
  const auto entries = must(client, Readdirp{.fd = open_dir, .size = 4096}).entries;
  EXPECT_EQ(std::ranges::count(entries, "f", &DirEntry::name), 1);
  open_dir = {};
  must(client, Unlink{.loc = Loc::of(dir, "f")});
  must(client, Rmdir{.loc = Loc::of(root, "d")});
}

TEST_P(DefaultGraphTest, StartsAndServes) {
  set_options(GetParam());
  with_both(true, work);
}

TEST_P(DefaultGraphTest, TakesItsOptionsWhileItRuns) {
  run([&] {
    const GraphSpec before_brick = brick_spec(), before_client = client_spec(true);
    set_options(GetParam());
    for (const auto& [before, after] :
         {std::pair{before_brick, brick_spec()}, {before_client, client_spec(true)}}) {
      auto graph = start(before);
      ASSERT_TRUE(graph) << describe(graph.error());
      Result<bool> changed = (*graph)->reconfigure(after);
      EXPECT_TRUE(changed) << describe(changed.error());
      (*graph)->stop();
    }
  });
}

TEST_F(DefaultGraphTest, LetsStrangersInByAddress) {
  admit_everybody();
  with_both(false, work);
}

TEST_F(DefaultGraphTest, RefusesStrangersWithoutTheCredentials) {
  volume.options["auth.allow"] = "10.1.2.3";
  run([&] {
    auto server = start(brick_spec());
    ASSERT_TRUE(server) << describe(server.error());
    bool is_refused = false;
    auto client = start(client_spec(false), [&](const Event& event) {
      is_refused |= std::holds_alternative<AuthFailed>(event);
    });
    ASSERT_TRUE(client) << describe(client.error());
    this_fiber::sleep_for(std::chrono::seconds(5));
    EXPECT_TRUE(is_refused);
    (*client)->stop();
    (*server)->stop();
  });
}

TEST_F(DefaultGraphTest, StartsTheGraphOfARebalance) {
  run([&] {
    auto graph = start(spec_of(rebalance_volfile(volume)));
    ASSERT_TRUE(graph) << describe(graph.error());
    (*graph)->stop();
  });
}

TEST_F(DefaultGraphTest, StartsABrickAgain) {
  for (int round = 0; round < 2; ++round) with_both(true, work);
}

TEST_F(DefaultGraphTest, ServesTheJournalOnlyToTrustedClients) {
  admit_everybody();
  volume.options["changelog.changelog"] = "on";
  for (const bool is_trusted : {false, true})
    with_both(is_trusted, [&](Graph& client) {
      Call call;
      Ipc op{.op = journal::status_ipc};
      const Result<Ipc::Reply> reply = client.find("v-client-0")->fop(call, op);
      EXPECT_EQ(reply ? Errno::ok : reply.error().code, is_trusted ? Errno::ok : Errno::perm);
    });
}

/// A state dump names every xlator of the brick that has a state.
TEST_F(DefaultGraphTest, DumpsItsState) {
  run([&] {
    auto server = start(brick_spec());
    ASSERT_TRUE(server) << describe(server.error());
    StateDump dump;
    (*server)->dump(dump);
    for (const char* section :
         {"xlator.protocol.server.v-server", "xlator.features.index.v-index",
          "xlator.features.upcall.v-upcall", "xlator.performance.io-threads.v-io-threads",
          "xlator.storage/posix.v-posix"})
      EXPECT_NE(dump.text().find(std::string("[") + section), std::string::npos) << section;
    (*server)->stop();
  });
}

}  // namespace
}  // namespace ashlar
