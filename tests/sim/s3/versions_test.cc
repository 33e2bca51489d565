// Three gateways and a mount change a few keys of a versioned bucket, while gateways and bricks are
// killed, connections are cut, the power fails and files migrate. No acknowledged version may be
// lost or reordered, and a listing has each once.

#include <array>
#include <list>

#include "tests/sim/s3/simulated_gateway.h"
#include "xlators/protocol/s3/model/names.h"
#include "xlators/protocol/s3/store/files.h"

namespace ashlar::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;

/// A request that adds a version or a marker. Its moments are values of one counter.
struct Addition {
  static constexpr std::uint64_t not_yet = UINT64_MAX;
  std::string key, data, id;  ///< A marker has no data.
  std::uint64_t began = 0, acknowledged = not_yet;
  std::uint64_t removal_began = not_yet, removed = not_yet;
};

/// A change by the mount, which destroys the version that is current at that moment.
struct MountChange {
  std::uint64_t began = 0, ended = Addition::not_yet;
};

class VersionHistory {
 public:
  VersionHistory(const Shape& shape, std::uint64_t seed)
      : lane_(seed),
        random_(seed),
        site_("site", shape, lane_, network_, loader_, random_.fork()) {}

  void run() {
    if (!site_.can_run())
      GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
    bool has_ended = false;
    lane_.spawn([&] {
      site_.start();
      for (std::size_t i = 0; i < gateways_.size(); ++i) start_gateway(i);
      work();
      for (Gateway& gateway : gateways_) gateway.graph->stop();
      site_.stop();
      has_ended = true;
    });
    lane_.run();
    EXPECT_TRUE(has_ended);
  }

 private:
  static constexpr std::size_t acknowledged_min = 60;
  static constexpr std::string_view keys[] = {"a", "d/b", "shared"};
  static constexpr std::string_view mount_key = keys[2];

  struct Gateway {
    std::string name;
    std::unique_ptr<Graph> graph;
  };

  void work() {
    ASSERT_EQ(request(0, "PUT", "/bucket").status, 200);
    ASSERT_EQ(request(0, "PUT", "/bucket?versioning",
                      "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
                  .status,
              200);
    Nursery users;
    for (std::size_t i = 0; i < gateways_.size(); ++i) users.spawn([this, i] { use_gateway(i); });
    users.spawn([this] { use_mount(); });
    for (std::size_t fault = random_.below(5); !is_over(); ++fault) cause_fault(fault);
    users.join();
    if (migrator_) migrator_->stop();
    this_fiber::sleep_for(seconds(60));
    EXPECT_GE(acknowledged_, acknowledged_min);
    EXPECT_TRUE(check_listing(0));
    check_data();
  }

  bool is_over() const { return acknowledged_ >= acknowledged_min || additions_.size() > 2000; }

  void start_gateway(std::size_t index) {
    Gateway& gateway = gateways_[index];
    gateway.name = fmt::format("gateway{}", ++clock_);
    GraphSpec spec = site_.cluster_spec(gateway.name);
    const auto add = [&](const std::string& type, const OptionMap& options = {}) {
      spec.push_back({type, type, options, {spec.back().name}});
    };
    if (site_.shape().is_sharded) add("features/shard", {{"shard-block-size", "65536"}});
    add("features/utime");
    add("performance/write-behind");
    add("protocol/s3", {{"transport-type", "sim"},
                        {"address", gateway.name},
                        {"access-keys", "root:KEY:secret:0:0::"}});
    gateway.graph = site_.start_graph(spec);
    this_fiber::sleep_for(seconds(2));
  }

  HttpReply request(std::size_t gateway, const std::string& method, const std::string& target,
                    std::string_view body = {}) {
    Result<std::unique_ptr<Transport>> transport = network_.connect(gateways_[gateway].name);
    if (!transport) return {};
    HttpClient client(lane_, *std::move(transport));
    client.begin(method, target, body.size());
    client.send(body);
    return client.finish();
  }

  // --- Users ---

  void use_gateway(std::size_t gateway) {
    while (!is_over()) {
      const std::uint64_t kind = random_.below(8);
      const bool has_succeeded = kind < 5   ? add(gateway, kind == 0)
                                 : kind < 7 ? remove_by_id(gateway)
                                            : check_listing(gateway);
      if (!has_succeeded) this_fiber::sleep_for(seconds(1));
    }
  }

  bool add(std::size_t gateway, bool is_marker) {
    Addition& one = additions_.emplace_back();
    one.key = keys[random_.below(std::size(keys))];
    one.began = ++clock_;
    if (!is_marker) one.data = fmt::format("version {}", one.began);
    const HttpReply reply =
        request(gateway, is_marker ? "DELETE" : "PUT", "/bucket/" + one.key, one.data);
    if (reply.status / 100 != 2) return false;
    one.id = reply.header("x-amz-version-id");
    one.acknowledged = ++clock_;
    ++acknowledged_;
    return true;
  }

  /// It prefers the newest version, whose removal makes another one current.
  bool remove_by_id(std::size_t gateway) {
    const auto victim = std::find_if(additions_.rbegin(), additions_.rend(), [&](const auto& one) {
      return !one.id.empty() && one.key != mount_key && one.removed == Addition::not_yet &&
             !random_.one_in(4);
    });
    if (victim == additions_.rend()) return true;
    Addition& one = *victim;
    one.removal_began = std::min(one.removal_began, ++clock_);
    if (request(gateway, "DELETE", "/bucket/" + one.key + "?versionId=" + one.id).status != 204)
      return false;
    one.removed = ++clock_;
    ++acknowledged_;
    return true;
  }

  void use_mount() {
    const Log log("test");
    GfidSequence gfids;
    const s3::Files files(site_.client().top(), log, gfids, {.pid = 1});
    const auto change = [&]() -> Result<Void> {
      TRY(const std::optional<s3::Node> bucket, files.find(files.inodes().root(), "bucket"));
      if (!bucket) return fail(Errno::noent);
      const Loc name = Loc::of(bucket->inode, mount_key);
      if (random_.one_in(2)) return files.perform(Unlink{.loc = name});
      const std::string fresh = s3::temporary_name(mount_key, s3::Temporary::put, ++clock_);
      TRY_VOID(files.create_empty(bucket->inode, fresh));
      return files.perform(Rename{.from = Loc::of(bucket->inode, fresh), .to = name});
    };
    for (std::size_t due = 0; !is_over(); this_fiber::sleep_for(microseconds(3000))) {
      if (acknowledged_ < due) continue;
      due = acknowledged_ + 10;
      MountChange& one = mount_changes_.emplace_back(++clock_);
      // A change that has failed otherwise may still take effect at any later moment.
      if (const Result<Void> changed = change(); changed || changed.error() == Errno::noent)
        one.ended = ++clock_;
    }
  }

  // --- Faults ---

  /// Each fault comes while requests succeed, and lands at a random step of one of them.
  void cause_fault(std::size_t number) {
    const std::size_t brick = random_.below(site_.brick_count()), gateway = random_.below(3);
    const std::size_t due = acknowledged_ + 1 + random_.below(3);
    const bool cuts_power = number % 5 == 0;
    for (std::size_t i = 0; cuts_power && i < site_.brick_count(); ++i)
      site_.expect_power_loss(i, 0);
    while (acknowledged_ < due && !is_over()) this_fiber::sleep_for(microseconds(2000));
    this_fiber::sleep_for(microseconds(random_.below(10'000)));
    if (cuts_power) return cut_all_power();
    if (number % 5 == 1) {
      site_.kill(gateways_[gateway].name, gateways_[gateway].graph);
      start_gateway(gateway);
    } else if (number % 5 == 2) {
      network_.cut(fmt::format("site{}@{}", Volume::host(brick), gateways_[gateway].name));
    } else if (number % 5 == 3) {
      site_.kill_brick(brick);
      this_fiber::sleep_for(microseconds(random_.below(50'000)));
      site_.start_brick(brick);
    } else if (site_.shape().groups > 1) {
      start_rebalance();
    }
  }

  void cut_all_power() {
    // Each brick must lose its power before the others have had time to sync anything.
    Nursery all;
    for (std::size_t i = 0; i < site_.brick_count(); ++i)
      all.spawn([this, i] { site_.cut_power(i); });
    all.join();
    for (std::size_t i = 0; i < site_.brick_count(); ++i) site_.start_brick(i);
  }

  /// An old version stays on the subvolume of its key, so there are always files to move.
  void start_rebalance() {
    constexpr const char* start_force = "5";
    if (migrator_) site_.kill(migrator_name_, migrator_);
    migrator_name_ = fmt::format("migrator{}", ++clock_);
    GraphSpec spec = site_.cluster_spec(migrator_name_, Volume::User::mover);
    for (XlatorSpec& one : spec)
      if (one.options.contains("rebalance-cmd")) one.options["rebalance-cmd"] = start_force;
    migrator_ = site_.start_graph(spec);
  }

  // --- Checks ---

  /// Whether the mount has run while the version can have been current.
  bool may_be_destroyed(const Addition& version) const {
    if (version.key != mount_key || version.data.empty()) return false;
    std::uint64_t replaced = Addition::not_yet;
    for (const Addition& later : additions_)
      if (later.key == mount_key && later.began > version.acknowledged)
        replaced = std::min(replaced, later.acknowledged);
    return std::ranges::any_of(mount_changes_, [&](const MountChange& change) {
      return change.began < replaced && change.ended > version.began;
    });
  }

  /// Returns false if the listing has failed.
  bool check_listing(std::size_t gateway) {
    const std::uint64_t began = ++clock_;
    const HttpReply reply = request(gateway, "GET", "/bucket?versions");
    if (reply.status != 200) return false;
    const auto position = [&](const Addition& one) {
      return reply.body.find("<Key>" + one.key + "</Key><VersionId>" + one.id);
    };
    for (const Addition& one : additions_) {
      if (one.acknowledged > began) continue;
      const std::size_t at = position(one);
      if (at == std::string::npos) {
        EXPECT_TRUE(one.removal_began != Addition::not_yet || may_be_destroyed(one))
            << "lost: " << one.key << " " << one.id << " " << one.data;
        continue;
      }
      EXPECT_GT(one.removed, began) << "back after its removal: " << one.key << " " << one.id;
      EXPECT_EQ(reply.body.find("<Key>" + one.key + "</Key><VersionId>" + one.id, at + 1),
                std::string::npos)
          << "listed twice: " << one.key << " " << one.id;
      for (const Addition& older : additions_) {
        if (older.key != one.key || older.acknowledged > one.began) continue;
        EXPECT_GT(position(older), at) << "reordered: " << older.id << " and " << one.id;
      }
    }
    return true;
  }

  void check_data() {
    for (const Addition& one : additions_) {
      if (one.id.empty() || one.data.empty() || one.removal_began != Addition::not_yet) continue;
      const HttpReply reply = request(1, "GET", "/bucket/" + one.key + "?versionId=" + one.id);
      if (reply.status == 404 && may_be_destroyed(one)) continue;
      EXPECT_EQ(reply.body, one.data) << one.key << " " << one.id;
    }
  }

  SimLane lane_;
  SimNetwork network_{lane_};
  XlatorLoader loader_{places::built_xlators()};
  RandomStream random_;
  SimulatedSite site_;
  std::array<Gateway, 3> gateways_;
  std::string migrator_name_;
  std::unique_ptr<Graph> migrator_;
  std::uint64_t clock_ = 0;
  std::size_t acknowledged_ = 0;
  std::list<Addition> additions_;
  std::list<MountChange> mount_changes_;
};

class S3Versions : public testing::TestWithParam<std::tuple<const char*, int>> {};

TEST_P(S3Versions, NoAcknowledgedVersionIsLostOrReordered) {
  log_sink::set_level(LogLevel::critical);
  VersionHistory(parse_shape(std::get<0>(GetParam())).value(), std::get<1>(GetParam())).run();
}

INSTANTIATE_TEST_SUITE_P(Quick, S3Versions, testing::Values(std::tuple("distribute2", 1)));
INSTANTIATE_TEST_SUITE_P(Slow, S3Versions,
                         testing::Combine(testing::Values("distribute", "replica2", "replica3",
                                                          "arbiter", "2x3", "disperse3",
                                                          "2xdisperse3", "stripe", "2x3,shard"),
                                          testing::Range(2, 5)));

}  // namespace
}  // namespace ashlar::sim
