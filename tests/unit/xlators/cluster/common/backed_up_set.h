// A set with three files, whose bricks a test can return to an earlier state.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "protocol/recovery/record.h"
#include "protocol/recovery/requests.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {

class BackedUpSetTest : public GroupTest {
 public:
  void with(const SimGroup::Plan& plan, BodyRef<> body) {
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& simulated) {
      group = &simulated;
      mounted = simulated.start_client();
      settle();
      GroupClient client(*mounted, 1);
      for (const char* name : {"rewritten", "removed", "renamed"})
        make_file(client, name, "the old text");
      settle();
      body();
      std::exchange(mounted, {})->stop();
    }));
  }
  static void copy_tree(const std::string& from, const std::string& to) {
    std::filesystem::remove_all(to);
    // NOLINTNEXTLINE(bugprone-command-processor): cp keeps xattrs and hard links
    ASSERT_EQ(std::system(fmt::format("cp -a '{}' '{}'", from, to).c_str()), 0);
  }
  std::string backup_of(std::size_t brick) const {
    return backups.path() + '/' + std::to_string(brick);
  }
  void back_up(std::size_t brick) const { copy_tree(group->path(brick), backup_of(brick)); }
  void restore(std::size_t brick) const { copy_tree(backup_of(brick), group->path(brick)); }
  void restart(std::size_t brick, const std::function<void()>& meanwhile = [] {}) const {
    group->stop(brick);
    meanwhile();
    group->start(brick);
    settle();
  }
  std::string index_file(std::size_t brick, const char* name) const {
    return group->path(brick) + "/.glusterfs/indices/" + name;
  }
  RecoveryRecord record_of(std::size_t brick) const {
    return read_recovery_record(BrickXattrs::of_served_brick(), AT_FDCWD,
                                index_file(brick, "recovery").c_str())
        .value();
  }
  /// The numbers of the bricks that are marked as reverted.
  std::string reverted() const {
    std::string numbers;
    for (std::size_t brick = 0; brick < group->size(); ++brick) {
      const RecoveryRecord record = record_of(brick);
      if (record.is_unverified && record.checkpoint_s == peer_counts::reverted_checkpoint_s)
        numbers += std::to_string(brick);
    }
    return numbers;
  }
  void rewrite(const std::string& text) const {
    GroupClient client(*mounted, 1);
    const FdPtr fd = open_file(client, "rewritten");
    ASSERT_TRUE(fd);
    EXPECT_TRUE(client.send(Ftruncate{.fd = fd}));
    EXPECT_TRUE(client.write(fd, 0, text));
    EXPECT_TRUE(client.send(Fsync{.fd = fd}));
    settle();
  }
  void change() const {
    GroupClient client(*mounted, 1);
    make_file(client, "created", "new");
    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "removed")}));
    EXPECT_TRUE(client.send(
        Rename{.from = Loc::of(client.root(), "renamed"), .to = Loc::of(client.root(), "moved")}));
    rewrite("new");
  }
  void expect_changes() const {
    const auto fresh = group->start_client();
    settle();
    for (Graph* graph : {fresh.get(), mounted.get()}) {
      GroupClient client(*graph, 2);
      EXPECT_EQ(client.content("rewritten"), "new");
      EXPECT_EQ(client.content("created"), "new");
      EXPECT_EQ(client.content("moved"), "the old text");
      EXPECT_FALSE(client.lookup("removed"));
      EXPECT_FALSE(client.lookup("renamed"));
    }
    fresh->stop();
  }
  void run_daemon(Nanos time = std::chrono::seconds(15)) const {
    const auto daemon = start_daemon(*group);
    this_fiber::sleep_for(time);
    daemon->stop();
  }

  TemporaryBrick backups;
  SimGroup* group = nullptr;
  std::unique_ptr<Graph> mounted;
};

}  // namespace ashlar
