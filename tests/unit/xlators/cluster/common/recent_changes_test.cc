// What bricks list after a power loss, and how the self-heal daemon continues a comparison.
#include <gtest/gtest.h>
#include <sys/xattr.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

#include "protocol/recovery/record.h"
#include "protocol/recovery/requests.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A set whose bricks keep their indices, with the files /old/0 to /old/9 and an empty /busy.
class RecentChangesTest : public GroupTest {
 public:
  using Paths = std::set<std::string>;

  void with(const SimGroup::Plan& plan, const std::function<void(GroupClient&)>& body) {
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& simulated) {
      group = &simulated;
      daemon = start_daemon(simulated);
      const auto graph = simulated.start_client();
      GroupClient client(*graph, 1);
      settle();
      old = make_directory(client, client.root(), "old");
      busy = make_directory(client, client.root(), "busy");
      for (int i = 0; i < 10; ++i) make_file(client, old, std::to_string(i), "old");
      this_fiber::sleep_for(200s);
      since_s = Lane::current().wall_time().sec;
      body(client);
      old = busy = {};
      graph->stop();
      std::exchange(daemon, {})->stop();
    }));
  }
  void overwrite(GroupClient& client, const std::string& name) const {
    const InodePtr file = client.inode(client.lookup(old, name).value().stat);
    const FdPtr fd = client.send(Open{.loc = Loc::of(file), .flags = O_RDWR}).value().fd;
    EXPECT_TRUE(client.write(fd, 0, "new"));
  }
  void restart(std::size_t brick, const std::function<void()>& meanwhile) const {
    group->stop(brick);
    meanwhile();
    group->start(brick);
    settle();
  }
  /// The paths of the objects that the first brick lists as changed.
  Paths listed() const {
    Call call{.pid = pids::self_heal};
    Getxattr op{.loc = Loc::of(daemon->inodes().root()),
                .name_ = std::string(recovery_keys::changed_objects.text)};
    op.xdata.set_int(recovery_keys::since, since_s);
    op.xdata.set_int(recovery_keys::age, 0);
    const Dict page = SimGroup::gate(*daemon, 0).fop(call, op).value().dict;
    EXPECT_FALSE(page.contains(recovery_keys::cursor));
    const std::vector<Gfid> gfids =
        recovery_keys::unpack_gfids(page.get_bytes(recovery_keys::changed_objects).value());
    Paths paths;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(group->path(0))) {
      const std::string path = entry.path().string().substr(group->path(0).size());
      if (!path.starts_with("/.") && std::ranges::count(gfids, gfid_at(path)) > 0)
        paths.insert(path);
    }
    return paths;
  }
  Gfid gfid_at(const std::string& path) const {
    Gfid gfid;
    ::lgetxattr((group->path(0) + path).c_str(), "trusted.gfid", gfid.bytes.data(), sizeof gfid);
    return gfid;
  }
  std::string state_path(std::size_t brick, const std::string& name) const {
    return group->path(brick) + "/.glusterfs/" + name;
  }
  std::string handle_path(std::size_t brick, const Gfid& gfid) const {
    const std::string text = gfid.text();
    return state_path(brick, text.substr(0, 2) + '/' + text.substr(2, 2) + '/' + text);
  }
  RecoveryRecord record_of(std::size_t brick) const {
    return read_recovery_record(BrickXattrs::of_served_brick(), AT_FDCWD,
                                state_path(brick, "indices/recovery").c_str())
        .value();
  }

  SimGroup* group = nullptr;
  std::unique_ptr<Graph> daemon;
  InodePtr old, busy;
  std::int64_t since_s = 0;
};

TEST_F(RecentChangesTest, ListsOnlyWhatHasChangedEvenAfterARestart) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    with(plan, [&](GroupClient& client) {
      EXPECT_EQ(client.content(old, "1"), "old");
      overwrite(client, "3");
      make_file(client, make_directory(client, busy, "new"), "file", "new");
      this_fiber::sleep_for(100s);
      restart(0, [] {});
      EXPECT_EQ(listed(), (Paths{"/old/3", "/busy", "/busy/new", "/busy/new/file"}));
    });
}

TEST_F(RecentChangesTest, NewFilesCostOneEntryForTheirDirectory) {
  with({}, [&](GroupClient& client) {
    for (int i = 0; i < 50; ++i) make_file(client, busy, std::to_string(i), "new");
    Paths indexed;
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(state_path(0, "indices/recent")))
      indexed.insert(entry.path().filename());
    EXPECT_TRUE(indexed.contains(busy->gfid().text()));
    for (int i = 0; i < 50; ++i)
      EXPECT_FALSE(indexed.contains(gfid_at("/busy/" + std::to_string(i)).text())) << i;
  });
}

TEST_F(RecentChangesTest, ScansABrickThatAnotherProgramHasServed) {
  with({}, [&](GroupClient&) {
    restart(0, [&] { std::filesystem::remove_all(state_path(0, "unlink")); });
    EXPECT_EQ(listed().size(), 12U);
    this_fiber::sleep_for(200s);
    EXPECT_EQ(listed().size(), 12U) << "the new index does not reach back";
    since_s = Lane::current().wall_time().sec;
    EXPECT_EQ(listed(), Paths{});
  });
}

TEST_F(RecentChangesTest, ScansIfAnEntryCouldNotBeMade) {
  with({}, [&](GroupClient& client) {
    std::filesystem::remove_all(state_path(0, "indices/recent"));
    overwrite(client, "3");
    EXPECT_EQ(read_file(group->path(0) + "/old/3"), "new");
    EXPECT_EQ(listed().size(), 12U);
  });
}

TEST_F(RecentChangesTest, KeepsOldEntriesOnlyWhileABrickIsDown) {
  with({}, [&](GroupClient& client) {
    overwrite(client, "3");
    settle();
    restart(2, [&] {
      this_fiber::sleep_for(20min);
      EXPECT_EQ(listed(), Paths{"/old/3"});
    });
    EXPECT_EQ(listed().size(), 12U);
  });
}

TEST_F(RecentChangesTest, FindsNewFilesBelowAnInterruptedRename) {
  with({}, [&](GroupClient& client) {
    const InodePtr inner = make_directory(client, make_directory(client, busy, "outer"), "inner");
    this_fiber::sleep_for(200s);
    since_s = Lane::current().wall_time().sec;
    make_file(client, inner, "file", "new");
    EXPECT_TRUE(client.send(Rename{.from = Loc::of(busy, "outer"), .to = Loc::of(busy, "moved")}));
    settle();
    restart(0, [&] { std::filesystem::remove(handle_path(0, gfid_at("/busy/moved"))); });
    EXPECT_TRUE(listed().contains("/busy/moved/inner/file"));
    EXPECT_FALSE(listed().contains("/old/3"));
  });
}

TEST_F(RecentChangesTest, HealsALostOverwriteThatOnlyThePeersHaveRecorded) {
  with({}, [&](GroupClient& client) {
    overwrite(client, "3");
    settle();
    group->cut_power(0);
    std::ofstream(group->path(0) + "/old/3") << "old";
    for (const auto& interval :
         std::filesystem::directory_iterator(state_path(0, "indices/recent")))
      if (interval.is_directory())
        std::filesystem::remove(interval.path() / gfid_at("/old/3").text());
    group->start(0);
    this_fiber::sleep_for(20s);
    EXPECT_FALSE(record_of(0).is_unverified);
    EXPECT_EQ(read_file(group->path(0) + "/old/3"), "new");
  });
}

/// The gates turn the bricks' replies into 64 pages, of which each has one object that is gone.
TEST_F(RecentChangesTest, ResumesAComparisonAfterAFailureAndAfterARestartOfTheDaemon) {
  with({}, [&](GroupClient&) {
    constexpr std::int64_t page_positions = 1024, pages = 64;
    std::vector<std::int64_t> asked;
    bool fails_next_lookup = false, is_stuck = true;
    const auto start = [&] {
      daemon = start_daemon(*group);
      Gate& gate = SimGroup::gate(*daemon, 1);
      gate.on_xdata = [&](Dict& xdata) {
        if (const auto cursor = xdata.get_int(recovery_keys::cursor))
          asked.push_back(*cursor / page_positions);
      };
      gate.before = [&](std::string_view fop) {
        if (is_stuck && asked.size() > pages / 2) return Errno::io;
        return fop == Lookup::name && std::exchange(fails_next_lookup, false) ? Errno::io
                                                                              : Errno::ok;
      };
      gate.on_getxattr = [&](const Getxattr& op, Dict& reply) {
        if (op.name_ != recovery_keys::changed_objects.text) return;
        const std::int64_t page = asked.back();
        const Gfid gone{.bytes = {static_cast<std::uint8_t>(page * 4), 0, 1}};
        reply.set_bytes(recovery_keys::changed_objects, {gone.bytes.begin(), gone.bytes.end()});
        if (page + 1 < pages) reply.set_int(recovery_keys::cursor, (page + 1) * page_positions);
        fails_next_lookup = page == 50;
      };
    };
    daemon->stop();
    group->cut_power(0);
    group->start(0);
    start();
    settle();
    EXPECT_TRUE(record_of(0).is_unverified);
    EXPECT_EQ(record_of(0).compared, pages / 2 * page_positions);
    EXPECT_GT(record_of(0).seconds_left, 0U);
    daemon->stop();
    restart(0, [] {});
    asked.clear();
    is_stuck = false;
    start();
    this_fiber::sleep_for(20s);
    EXPECT_FALSE(record_of(0).is_unverified);
    ASSERT_EQ(asked.size(), pages / 2U) << "the object that failed does not repeat a page";
    EXPECT_EQ(asked.front(), pages / 2);
    daemon->stop();
    daemon = start_daemon(*group);
  });
}

}  // namespace
}  // namespace ashlar
