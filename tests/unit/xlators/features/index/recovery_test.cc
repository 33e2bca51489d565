// How features/index detects an unclean stop, and what it does for the self-heal daemon then.
#include <fmt/format.h>

#include <fstream>

#include "core/mount_identity.h"
#include "protocol/recovery_keys.h"
#include "tests/unit/xlators/features/index/index_test.h"

namespace ashlar {
namespace {

class RecoveryTest : public IndexTest {
 public:
  enum class End : std::uint8_t { clean, killed };

  /// Runs `body` in one process of the brick, on the mount `mount`.
  void run_brick(const char* mount, End end, const std::function<void()>& body = [] {}) {
    options["checkpoint-interval"] = "60";
    options["mount-id"] = mount;
    options["record-clean-stop"] = end == End::clean ? "on" : "off";
    with_index(body);
  }
  Result<DictReply> ask(KeyName name, const Dict& xdata = {},
                        Call call = {.pid = pids::self_heal}) {
    return send(call, Getxattr{.loc = Loc::of(graph->inodes().root()),
                               .name_ = std::string(name.text),
                               .xdata = xdata});
  }
  bool is_unverified() { return ask(recovery_keys::unverified_since).has_value(); }
  std::int64_t state(KeyName key) {
    return ask(recovery_keys::unverified_since).value().dict.get_int(key).value();
  }
  Result<Setxattr::Reply> declare_verified(std::int64_t token,
                                           Call call = {.pid = pids::self_heal}) {
    Setxattr op{.loc = Loc::of(graph->inodes().root())};
    op.dict.set_int(recovery_keys::verified, token);
    return send(call, op);
  }
};

TEST_F(RecoveryTest, OnlyAnUncleanStopFollowedByANewMountMakesTheBrickUnverified) {
  run_brick("first", End::killed, [&] { EXPECT_FALSE(is_unverified()) << "a new brick"; });
  run_brick("first", End::clean, [&] { EXPECT_FALSE(is_unverified()) << "after kill -9"; });
  run_brick("second", End::killed, [&] { EXPECT_FALSE(is_unverified()) << "after a reboot"; });
  run_brick("third", End::clean, [&] { EXPECT_TRUE(is_unverified()) << "after a power loss"; });
}

TEST_F(RecoveryTest, StaysUnverifiedSinceTheLastCheckpointUntilTheDaemonEndsIt) {
  const std::int64_t start_s = lane.wall_time().sec;
  run_brick("first", End::killed, [] { this_fiber::sleep_for(std::chrono::seconds(150)); });
  std::int64_t token = 0;
  run_brick("second", End::clean, [&] {
    token = state(recovery_keys::token);
    this_fiber::sleep_for(std::chrono::seconds(150));
  });
  run_brick("third", End::killed, [&] {
    EXPECT_EQ(state(recovery_keys::unverified_since), start_s + 120);
    EXPECT_EQ(state(recovery_keys::token), token);
  });
  run_brick("fourth", End::killed, [&] {
    EXPECT_EQ(declare_verified(token).error(), Errno::again) << "it lost power a second time";
    EXPECT_TRUE(declare_verified(state(recovery_keys::token)));
  });
  run_brick("fourth", End::clean, [&] { EXPECT_FALSE(is_unverified()); });
}

TEST_F(RecoveryTest, ComparesEverythingWhenItsRecordIsDamaged) {
  run_brick("first", End::clean);
  std::ofstream(index_base + "/recovery") << "rubbish";
  run_brick("first", End::clean, [&] { EXPECT_EQ(state(recovery_keys::unverified_since), 0); });
}

TEST_F(RecoveryTest, RefusesCallersOtherThanTheSelfHealDaemon) {
  run_brick("first", End::killed);
  run_brick("second", End::clean, [&] {
    const Call user{.uid = 1000, .pid = 77};
    EXPECT_EQ(declare_verified(state(recovery_keys::token), user).error(), Errno::perm);
    EXPECT_EQ(ask(recovery_keys::changed_objects, {}, user).error(), Errno::perm);
    EXPECT_EQ(ask(recovery_keys::changed_objects).error(), Errno::inval);
    EXPECT_TRUE(is_unverified());
  });
}

TEST_F(RecoveryTest, ListsChangedObjectsInPages) {
  constexpr int objects = 5000;
  for (int first = 0; first < 256; ++first)
    std::filesystem::create_directories(fmt::format("{}/{:02x}/00", base, first));
  std::set<std::string> wanted, listed;
  for (int i = 0; i < objects; ++i) {
    Gfid gfid = lane.new_gfid();
    gfid.bytes[1] = 0;
    std::ofstream(fmt::format("{}/{:02x}/00/{}", base, gfid.bytes[0], gfid.text())).put('x');
    wanted.emplace(gfid.bytes.begin(), gfid.bytes.end());
  }
  run_brick("first", End::clean, [&] {
    Dict request;
    request.set_int(recovery_keys::since, 0);
    request.set_int(recovery_keys::age, 0);
    int pages = 0;
    for (std::optional<std::int64_t> cursor = 0; cursor; ++pages) {
      request.set_int(recovery_keys::cursor, *cursor);
      const Dict page = ask(recovery_keys::changed_objects, request).value().dict;
      const std::string_view gfids = page.get_bytes(recovery_keys::changed_objects).value();
      for (std::size_t at = 0; at < gfids.size(); at += 16) listed.emplace(gfids.substr(at, 16));
      cursor = page.get_int(recovery_keys::cursor);
    }
    EXPECT_EQ(pages, 2);
    EXPECT_EQ(listed, wanted);

    // The files carry the machine's time; the simulated clock must pass it by more than the margin.
    struct stat st{};
    ASSERT_EQ(::stat(base.c_str(), &st), 0);
    const std::int64_t later_s = st.st_ctim.tv_sec + 3600;
    lane.shift_clock(std::chrono::seconds(later_s - lane.wall_time().sec));
    request.set_int(recovery_keys::since, later_s);
    request.erase(recovery_keys::cursor);
    const auto found = [&] {
      return ask(recovery_keys::changed_objects, request)
          .value()
          .dict.get_bytes(recovery_keys::changed_objects)
          ->size();
    };
    EXPECT_EQ(found(), 0U);
    request.set_int(recovery_keys::age, 7200);  // the other host's clock is ahead
    EXPECT_GT(found(), 0U);
  });
}

TEST_F(RecoveryTest, SyncsAnObjectWhenABlameBeginsAndFailsWithThatSync) {
  run_brick("first", End::clean, [&] {
    int syncs = 0;
    bool is_broken = false;
    child->on<Fsync>([&](Call&, Fsync&) -> Result<Fsync::Reply> {
      ++syncs;
      if (is_broken) return fail(Errno::io);
      return Fsync::Reply{};
    });
    EXPECT_TRUE(xattrop(1, {{dirty_key, 1}}));
    EXPECT_EQ(syncs, 0);
    EXPECT_TRUE(xattrop(1, {{pending_key, 1}}));
    EXPECT_TRUE(xattrop(1, {{pending_key, 1}}));
    EXPECT_EQ(syncs, 1);
    is_broken = true;
    EXPECT_EQ(xattrop(2, {{pending_key, 1}}).error(), Errno::io);
  });
}

TEST(MountIdentity, IsTheSameForTwoDirectoriesOfOneMountAndEmptyForNone) {
  EXPECT_NE(mount_identity("/dev/shm"), "");
  EXPECT_EQ(mount_identity("/dev/shm"), mount_identity("/dev/shm/."));
  EXPECT_EQ(mount_identity("/dev/shm/no/such/directory"), "");
}

}  // namespace
}  // namespace ashlar
