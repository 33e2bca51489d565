// A client loses its locks in the middle of an operation, and another client takes them.
#include <chrono>
#include <filesystem>
#include <functional>
#include <string>
#include <utility>

#include "tests/unit/xlators/cluster/distribute/gated_volume.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class LostLocks : public GatedVolumeTest {
 public:
  /// A hook for a Gate. At the first `fop`, the gated client loses its connections to the first
  /// `lost` bricks, and goes on after `meanwhile` has run and it has reconnected.
  std::function<Errno(std::string_view)> lose_at(std::string_view fop, std::size_t lost,
                                                 std::function<void()> meanwhile) {
    has_lost = false;
    return [=, this, meanwhile = std::move(meanwhile)](std::string_view seen) {
      if (seen != fop || std::exchange(has_lost, true)) return Errno::ok;
      for (std::size_t brick = 0; brick < lost; ++brick)
        network->cut("host" + std::to_string(brick) + "@gated");
      meanwhile();
      this_fiber::sleep_for(10s);
      return Errno::ok;
    };
  }
  /// A directory whose name is locked on brick 0, and which brick 1 lacks.
  std::string incomplete_directory(PathClient& user) {
    std::string name = name_on(0, "", "d");
    EXPECT_TRUE(user.mkdir(name));
    std::filesystem::remove(on_brick(1, name));
    return name;
  }

  bool has_lost = false;
};

TEST_F(LostLocks, AHealerGivesARenamedDirectoryNoSecondName) {
  for (const std::size_t lost : {1U, 2U})
    with(2, [&] {
      PathClient user = client(), healer = gated_client();
      const std::string name = incomplete_directory(user);
      gate(1).before = lose_at("mkdir", lost, [&] { EXPECT_TRUE(user.rename(name, "renamed")); });
      (void)healer.stat(name);  // it overlaps the rename, so either answer is right
      EXPECT_TRUE(has_lost);
      EXPECT_FALSE(is_on_any_brick(name));
      EXPECT_TRUE(is_on(0, "renamed") && is_on(1, "renamed"));
    });
}

TEST_F(LostLocks, AHealerDoesNotBringARemovedDirectoryBack) {
  for (const bool is_in_flight : {false, true})
    with(2, [&] {
      PathClient user = client(), healer = gated_client();
      const std::string name = incomplete_directory(user);
      const auto remove = [&] { EXPECT_TRUE(client().rmdir(name)); };
      if (is_in_flight)
        gate(1).before = lose_at("mkdir", 2, remove);
      else
        gate(0).after = lose_at("getxattr", 1, remove);
      EXPECT_FALSE(healer.stat(name));
      EXPECT_TRUE(has_lost);
      EXPECT_FALSE(is_on_any_brick(name));
    });
}

TEST_F(LostLocks, AHealStartsAgainUnderANewLock) {
  with(2, [&] {
    PathClient user = client(), healer = gated_client();
    const std::string name = incomplete_directory(user);
    gate(1).before = lose_at("mkdir", 2, [] {});
    EXPECT_TRUE(healer.stat(name));
    EXPECT_TRUE(has_lost && is_on(1, name));
  });
}

TEST_F(LostLocks, AMkdirIsCompletedUnderANewLock) {
  with(3, [&] {
    PathClient user = gated_client();
    const std::string name = name_on(0, "", "d");
    gate(0).after = lose_at("mkdir", 1, [] {});
    ASSERT_TRUE(user.mkdir(name));
    EXPECT_TRUE(has_lost && is_on(1, name) && is_on(2, name));
    for (int i = 0; i < 9; ++i) EXPECT_TRUE(user.make_file(name + "/" + std::to_string(i), "x"));
  });
}

TEST_F(LostLocks, ARenameStartsAgainBeforeItsCommitPoint) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string from = name_on(0, "", "from"), to = name_on(1, "", "to");
    ASSERT_TRUE(other.make_file(from, "first"));
    gate(1).after = lose_at("mknod", 2, [&] {
      EXPECT_TRUE(other.unlink(from));
      EXPECT_TRUE(other.make_file(from, "second"));
    });
    EXPECT_TRUE(user.rename(from, to));
    EXPECT_TRUE(has_lost);
    EXPECT_EQ(other.content(to), "second");
  });
}

TEST_F(LostLocks, ABrickGivesADirectoryASecondNameOnlyForSelfHeal) {
  with(2, [&] {
    PathClient user = gated_client();
    const auto made = user.mkdir("first");
    ASSERT_TRUE(made);
    const auto mkdir = [&](const std::string& name, std::int32_t pid) {
      Mkdir op{.loc = Loc::of(user.root(), name), .mode = 0755};
      op.xdata.set_gfid(keys::gfid_req, made->stat.gfid);
      const auto reply = send_to_brick(0, op, {.pid = pid});
      return reply ? Errno::ok : reply.error().code;
    };
    EXPECT_EQ(mkdir("first", pids::rebalance), Errno::exist);
    EXPECT_EQ(mkdir("second", pids::rebalance), Errno::busy);
    EXPECT_EQ(mkdir("second", 1), Errno::busy);
    EXPECT_FALSE(is_on(0, "second"));
    EXPECT_EQ(mkdir("second", pids::self_heal), Errno::ok);
  });
}

}  // namespace
}  // namespace ashlar::distribute
