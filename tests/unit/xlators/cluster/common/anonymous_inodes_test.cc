// Only heal may see the objects that it has set aside.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {
namespace {

class AnonymousInodesTest : public GroupTest {};

/// Makes heal set a directory aside on brick 2, and returns the name of the hidden directory.
std::string set_a_directory_aside(SimGroup& group, GroupClient& client) {
  EXPECT_TRUE(client.mkdir(client.root(), "old"));
  group.stop(2);
  EXPECT_TRUE(client.send(Rmdir{.loc = Loc::of(client.root(), "old")}));
  group.start(2);
  auto daemon =
      group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
  this_fiber::sleep_for(std::chrono::seconds(8));
  daemon->stop();
  for (const auto& entry : std::filesystem::directory_iterator(group.path(2)))
    if (const std::string name = entry.path().filename(); name.contains("anonymous")) return name;
  return "";
}

/// The worker of geo-replication learns the hidden directory's gfid from a scan of the bricks.
TEST_F(AnonymousInodesTest, NoClientFindsThemByNameOrByGfid) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      auto graph = group.start_client();
      settle();
      GroupClient user(*graph, 1), worker(*graph, static_cast<std::uint64_t>(pids::gsyncd));
      const std::string name = set_a_directory_aside(group, user);
      ASSERT_NE(name, "");
      Call call{.pid = pids::self_heal};
      Lookup look{.loc = Loc::of(user.root(), name)};
      const Result<Lookup::Reply> found = SimGroup::gate(*graph, 2).fop(call, look);
      ASSERT_TRUE(found);
      const InodePtr home = user.inode(found->stat);
      for (std::size_t brick = 0; brick < group.size(); ++brick) {
        Mkdir make{.loc = Loc::of(home, "aside"), .mode = 0755};
        make.xdata.set_gfid(keys::gfid_req, Gfid::reserved(0x77));
        EXPECT_TRUE(SimGroup::gate(*graph, brick).fop(call, make));
      }
      for (GroupClient* client : {&user, &worker}) {
        EXPECT_FALSE(client->lookup(name));
        EXPECT_FALSE(client->send(Lookup{.loc = Loc::of(home)}));
        EXPECT_FALSE(client->lookup(home, "aside"));
      }
      graph->stop();
    }));
}

/// The heal of the new name finds the directory under its old name, and renames it. The heal of the
/// old name must not put a file there in between.
TEST_F(AnonymousInodesTest, ADirectoryIsNotSetAsideWhileAnotherHealerMovesIt) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      SCOPED_TRACE(group.is_dispersed() ? "dispersed" : "replicated");
      auto first_graph = group.start_client(), second_graph = group.start_client();
      settle();
      GroupClient first(*first_graph, 1), second(*second_graph, 2);
      const auto parent = first.mkdir(first.root(), "parent");
      ASSERT_TRUE(parent && first.mkdir(first.root(), "old"));
      const InodePtr directory = first.inode(parent->stat);
      settle();
      group.stop(2);
      ASSERT_TRUE(first.send(
          Rename{.from = Loc::of(first.root(), "old"), .to = Loc::of(directory, "new")}));
      make_file(first, "old", "");
      settle();
      group.start(2);
      settle();
      bool has_raced = false;
      Nursery beside;
      SimGroup::gate(*first_graph, 2).before = [&](std::string_view fop) {
        if (fop != "rename" || std::exchange(has_raced, true)) return Errno::ok;
        beside.spawn([&] { EXPECT_TRUE(second.lookup("old")); });
        this_fiber::sleep_for(std::chrono::seconds(1));
        return Errno::ok;
      };
      EXPECT_TRUE(first.lookup(directory, "new"));
      settle();
      beside.join();
      EXPECT_TRUE(has_raced);
      EXPECT_TRUE(std::filesystem::is_directory(group.path(2) + "/parent/new"));
      EXPECT_TRUE(std::filesystem::is_regular_file(group.path(2) + "/old"));
      first_graph->stop();
      second_graph->stop();
    }));
}

}  // namespace
}  // namespace ashlar
