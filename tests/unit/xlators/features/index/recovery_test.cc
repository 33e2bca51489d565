// How features/index detects an unclean stop, and what it does for the self-heal daemon then.
#include <fmt/format.h>

#include <fstream>

#include "core/storage/mount_identity.h"
#include "protocol/recovery/clock_jump.h"
#include "protocol/recovery/requests.h"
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
  /// Does what a self-heal daemon does whose clock is `ahead_s` ahead of the brick's.
  void report_set_verified(std::int64_t ahead_s) {
    child->on<Ipc>([](Call&, Ipc&) -> Result<Ipc::Reply> { return fail(Errno::nosys); });
    Ipc op{.op = recovery_keys::trim_recent_ipc};
    op.xdata.set_int(recovery_keys::daemon_time, lane.wall_time().sec + ahead_s);
    Call call{.pid = pids::self_heal};
    EXPECT_EQ(send(call, op).error(), Errno::nosys) << "the storage gets the request too";
  }
  /// Files carry the machine's time, so the simulated clock must pass it for them to be old.
  void let_files_age() {
    struct stat st{};
    ASSERT_EQ(::stat(base.c_str(), &st), 0);
    lane.shift_clock(std::chrono::seconds(st.st_ctim.tv_sec + 3600 - lane.wall_time().sec));
  }
};

TEST_F(RecoveryTest, ADirtyMarkWithoutRoomOutlastsRestarts) {
  fails = true;
  run_brick("first", End::clean,
            [&] { EXPECT_FALSE(xattrop(7, {{dirty_key, 1}}, late_mark::request())); });
  run_brick("first", End::killed);
  fails = false;
  run_brick("first", End::clean, [&] { this_fiber::sleep_for(std::chrono::seconds(5)); });
  const std::string& dirty = counters[{Gfid::reserved(7), dirty_key}];
  EXPECT_NE(dirty.find_first_not_of('\0'), std::string::npos);
  EXPECT_EQ(entries("dirty"), Names{text(7)});
  const std::string once = dirty;
  run_brick("first", End::clean);
  EXPECT_EQ(dirty, once) << "a stored mark is forgotten";
}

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

TEST_F(RecoveryTest, IsUnverifiedIfItsLastProcessEndedBeforeTheOutcomeOfASyncWasStored) {
  const std::string flag = base + "/syncing";
  options["sync-flag"] = flag;
  run_brick("first", End::killed, [] { this_fiber::sleep_for(std::chrono::seconds(90)); });
  run_brick("first", End::clean, [&] { EXPECT_FALSE(is_unverified()); });
  std::ofstream(flag).flush();
  run_brick("first", End::killed, [&] { EXPECT_TRUE(is_unverified()); });
  EXPECT_FALSE(std::filesystem::exists(flag));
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
  let_files_age();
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

    request.set_int(recovery_keys::since, lane.wall_time().sec);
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

TEST_F(RecoveryTest, ComparesEverythingIfItsClockWasWrongBeforeThePowerLoss) {
  using namespace std::chrono_literals;
  for (const std::string_view how : {"right", "ahead", "set forward", "set back at the reboot"}) {
    std::filesystem::remove(index_base + "/recovery");
    run_brick("first", End::killed, [&] {
      report_set_verified(how == "ahead" ? -300 : 2);
      if (how == "set forward") lane.shift_clock(5min);
      this_fiber::sleep_for(90s);
    });
    lane.shift_clock(how == "set back at the reboot" ? -5min : 5min);
    run_brick("second", End::clean, [&] {
      EXPECT_EQ(state(recovery_keys::unverified_since) == 0, how != "right") << how;
    });
  }
}

TEST_F(RecoveryTest, AClockThatNoDaemonHasComparedDatesNoCheckpoint) {
  using namespace std::chrono_literals;
  run_brick("first", End::clean);
  const std::int64_t stopped_s = lane.wall_time().sec;
  lane.shift_clock(1h);  // the next boot corrects this, after the server has been off for as long
  run_brick("second", End::killed, [] { this_fiber::sleep_for(90s); });
  run_brick("third", End::clean,
            [&] { EXPECT_LE(state(recovery_keys::unverified_since), stopped_s); });
}

TEST_F(RecoveryTest, RemembersAClockThatWasWrongOnlyDuringAChange) {
  using namespace std::chrono_literals;
  run_brick("first", End::killed, [&] {
    lane.shift_clock(-5min);
    graph->top().notify(*child, clock_jump::event());
    lane.shift_clock(5min);
    this_fiber::sleep_for(1s);
  });
  run_brick("second", End::clean, [&] { EXPECT_EQ(state(recovery_keys::unverified_since), 0); });
}

TEST_F(RecoveryTest, ListsEverythingAfterAStepOfItsClockUntilItsSetIsVerified) {
  using namespace std::chrono_literals;
  const Gfid gfid = lane.new_gfid();
  const std::string handles = fmt::format("{}/{:02x}/{:02x}", base, gfid.bytes[0], gfid.bytes[1]);
  for (int first = 0; first < 256; ++first)
    std::filesystem::create_directories(fmt::format("{}/{:02x}", base, first));
  std::filesystem::create_directories(handles);
  std::ofstream(handles + "/" + gfid.text()).put('x');
  let_files_age();
  const auto lists_old_file = [&] {
    Dict request;
    request.set_int(recovery_keys::since, lane.wall_time().sec);
    request.set_int(recovery_keys::age, 0);
    const Dict page = ask(recovery_keys::changed_objects, request).value().dict;
    return !page.get_bytes(recovery_keys::changed_objects).value().empty();
  };
  run_brick("first", End::clean, [&] {
    EXPECT_FALSE(lists_old_file());
    lane.shift_clock(-5min);
    EXPECT_TRUE(lists_old_file());
  });
  run_brick("first", End::clean, [&] {
    report_set_verified(0);
    this_fiber::sleep_for(11min);
    EXPECT_TRUE(lists_old_file()) << "another brick may have had no checkpoint since the step";
    report_set_verified(0);
    EXPECT_FALSE(lists_old_file());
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
