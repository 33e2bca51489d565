// The heal daemon by command: a walk through everything, what is told of crawls, split brains that
// an operator ends.
#include <fcntl.h>
#include <sys/xattr.h>

#include <array>

#include "protocol/heal.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

const OptionMap healer = {{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}};

class HealDaemonTest : public GroupTest {};

/// As a damaged file system leaves it: the name and the handle are gone, and nobody knows.
void lose(const std::string& brick, const std::string& name) {
  Gfid gfid;
  ASSERT_EQ(::lgetxattr((brick + "/" + name).c_str(), "trusted.gfid", gfid.bytes.data(), 16), 16);
  const std::string text = gfid.text();
  std::filesystem::remove(brick + "/" + name);
  std::filesystem::remove(brick + "/.glusterfs/" + text.substr(0, 2) + "/" + text.substr(2, 2) +
                          "/" + text);
}

Result<Dict> ask(Graph& graph, std::string_view question) {
  GroupClient tool(graph, 0);
  TRY(Getxattr::Reply reply,
      tool.send(Getxattr{.loc = Loc::of(tool.root()), .name_ = std::string(question)}));
  return std::move(reply.dict);
}

std::list<HealCrawl> crawls(Graph& graph, std::size_t brick) {
  const Result<Dict> told = ask(graph, heal_names::crawls);
  EXPECT_TRUE(told);
  if (!told) return {};
  return decode_crawls(told->get_text(SimGroup::child(brick)).value_or(""));
}

/// The bricks' index names the root, where nobody is blamed. The daemon has looked and is about to say so when a client
/// notes the name that it removes, and has not blamed brick 2 yet.
TEST_F(HealDaemonTest, KeepsNamesThatAreNotedWhileItLooks) {
  REQUIRE_BRICKS(simulate(1, {.options = {{"granular-entry-heal", "on"}}}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "gone", "content");
    this_fiber::sleep_for(3s);
    group.stop(2);
    std::filesystem::create_directory(group.path(0) + "/.glusterfs/indices/entry-changes/" +
                                      Gfid::root().text());
    auto daemon = group.start_client(healer);
    Nursery change;
    bool is_begun = false;
    std::array<int, 2> counted{};
    for (const std::size_t brick : {std::size_t{0}, std::size_t{1}}) {
      SimGroup::gate(*graph, brick).before = [&, brick](std::string_view fop) {
        if (fop == "xattrop" && ++counted[brick] == 2) this_fiber::sleep_for(200ms);
        return Errno::ok;
      };
      SimGroup::gate(*daemon, brick).before = [&](std::string_view fop) {
        if (fop != "xattrop") return Errno::ok;
        if (!std::exchange(is_begun, true))
          change.spawn(
              [&] { EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "gone")})); });
        this_fiber::sleep_for(100ms);
        return Errno::ok;
      };
    }
    settle();
    change.join();
    ASSERT_TRUE(is_begun);
    for (const std::size_t brick : {std::size_t{0}, std::size_t{1}})
      SimGroup::gate(*graph, brick).before = SimGroup::gate(*daemon, brick).before = {};
    daemon->stop();
    group.start(2);
    settle();
    heal_all(group);
    this_fiber::sleep_for(3s);
    EXPECT_FALSE(std::filesystem::exists(group.path(2) + "/gone"));
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

TEST_F(HealDaemonTest, AFullCrawlContinuesAfterADirectoryThatIsGoneOrUnreadable) {
  for (const Errno error : {Errno::noent, Errno::io})
    REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      for (const char* name : {"a", "b", "c"}) ASSERT_TRUE(client.mkdir(client.root(), name));
      settle();
      graph->stop();
      auto daemon = group.start_client(healer);
      settle();
      int listings = 0;
      SimGroup::gate(*daemon, 0).before = [&](std::string_view fop) {
        return fop == Opendir::name && ++listings == 2 ? error : Errno::ok;
      };
      ASSERT_TRUE(ask(*daemon, heal_names::launch_full));
      this_fiber::sleep_for(1s);
      EXPECT_EQ(listings, 4);
      const std::list<HealCrawl> all = crawls(*daemon, 0);
      EXPECT_EQ(std::ranges::count(all, 1U, &HealCrawl::failed), error == Errno::io ? 1 : 0);
      daemon->stop();
    }));
}

/// Bricks create the directories of the trash by themselves, so their parents blame nobody. A heal
/// that finds the other brick full leaves only the directory itself in the index.
TEST_F(HealDaemonTest, CreatesAListedDirectoryAlthoughItsParentBlamesNoBrick) {
  REQUIRE_BRICKS(simulate(1, {.options = {{"ashlar.trash", "on"}}}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.mkdir(client.root(), "d"));
    settle();
    group.stop(1);
    lose(group.path(1), "d");
    group.start(1);
    settle();
    SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
      return fop == Mkdir::name ? Errno::nospc : Errno::ok;
    };
    EXPECT_TRUE(client.lookup("d"));
    settle();
    graph->stop();
    ASSERT_FALSE(std::filesystem::exists(group.path(1) + "/d"));
    auto daemon = group.start_client(healer);
    settle();
    EXPECT_TRUE(std::filesystem::exists(group.path(1) + "/d"));
    daemon->stop();
  }));
}

TEST_F(HealDaemonTest, DoesNotWaitForItsTimerAfterAClientHasDiedWithinAChange) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      auto graph = group.start_client({}, "@dying"), daemon = group.start_client(healer);
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      const auto made = client.mkdir(client.root(), "d");
      ASSERT_TRUE(made);
      this_fiber::sleep_for(30s);
      SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
        if (fop != Setattr::name) return Errno::ok;
        this_fiber::sleep_for(100ms);
        for (std::size_t brick = 0; brick < group.size(); ++brick) {
          group.network.refuse(SimGroup::host(brick) + "@dying", true);
          group.network.cut(SimGroup::host(brick) + "@dying");
        }
        return Errno::notconn;
      };
      (void)client.send(Setattr{.loc = Loc::of(client.inode(made->stat)),
                                .stbuf = {.mode = 0700},
                                .valid = setattr_valid::mode});
      this_fiber::sleep_for(10s);
      const auto mode_on = [&](std::size_t brick) {
        return std::filesystem::status(group.path(brick) + "/d").permissions();
      };
      EXPECT_TRUE(mode_on(1) == mode_on(0) && mode_on(1) == mode_on(2));
      graph->stop();
      daemon->stop();
    }));
}

TEST_F(HealDaemonTest, WalksThroughEverythingWhenAsked) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "content");
    const auto directory = client.mkdir(client.root(), "d");
    ASSERT_TRUE(directory);
    make_file(client, client.inode(directory->stat), "g", "inner content");
    settle();
    graph->stop();
    group.stop(1);
    lose(group.path(1), "f");
    lose(group.path(1), "d/g");
    group.start(1);
    auto daemon = group.start_client(healer);
    settle();
    EXPECT_FALSE(std::filesystem::exists(group.path(1) + "/f")) << "no index names it";
    ASSERT_TRUE(ask(*daemon, heal_names::launch_full));
    settle();
    expect_equal_and_clean(group);
    std::uint64_t healed = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      const std::list<HealCrawl> all = crawls(*daemon, brick);
      EXPECT_EQ(std::ranges::count(all, true, &HealCrawl::is_full), 1) << brick;
      for (const HealCrawl& crawl : all) {
        EXPECT_FALSE(crawl.is_running);
        EXPECT_LE(crawl.start_s, crawl.end_s);
        healed += crawl.healed;
      }
    }
    EXPECT_GE(healed, 2u);
    daemon->stop();
  }));
}

TEST_F(HealDaemonTest, RemembersTheLastFiftyCrawls) {
  REQUIRE_BRICKS(simulate(2, {}, [](SimGroup& group) {
    auto daemon = group.start_client(healer);
    settle();
    for (int i = 0; i < 60; ++i) {
      ASSERT_TRUE(ask(*daemon, heal_names::launch_index));
      this_fiber::sleep_for(2s);
    }
    EXPECT_EQ(crawls(*daemon, 0).size(), 50u);
    daemon->stop();
  }));
}

TEST_F(HealDaemonTest, AClientIsNoDaemon) {
  REQUIRE_BRICKS(simulate(3, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    this_fiber::sleep_for(1s);
    const Result<Dict> told = ask(*graph, heal_names::launch_full);
    ASSERT_FALSE(told);
    EXPECT_EQ(told.error(), Errno::opnotsupp);
    graph->stop();
  }));
}

TEST(HealCrawls, SurviveAsText) {
  const std::list<HealCrawl> crawls = {
      {.is_full = true, .is_running = false, .start_s = 1, .end_s = 2, .healed = 3, .failed = 5},
      {.start_s = 7, .split_brain = 9}};
  EXPECT_EQ(decode_crawls(encode(crawls)), crawls);
  EXPECT_TRUE(decode_crawls("nonsense").empty());
}

/// Both bricks of a pair change a file without the other: each blames the other one.
class SplitBrainTest : public HealDaemonTest {
 public:
  /// `change(client, which)` is done once with the first brick away, once with the second.
  void splits(const std::function<void(GroupClient&, int)>& change,
              const std::function<void(SimGroup&, GroupClient&)>& then) {
    REQUIRE_BRICKS(simulate(4, {.bricks = 2}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "x");
      settle();
      for (const int away : {0, 1}) {
        group.stop(static_cast<std::size_t>(away));
        this_fiber::sleep_for(1s);
        change(client, away);
        settle();
        if (away == 0) group.stop(1);
        group.start(0);
        settle();
      }
      group.start(1);
      settle();
      then(group, client);
      graph->stop();
    }));
  }
  static std::string resolve(GroupClient& client, HealOp op, const std::string& child = {}) {
    const auto found = client.lookup("f");
    EXPECT_TRUE(found);
    Getxattr ask{.loc = Loc::of(client.inode(found->stat)),
                 .name_ = std::string(heal_names::split_brain)};
    ask.xdata.set_int(DictKey(heal_names::op), static_cast<int>(op));
    if (!child.empty()) ask.xdata.set_text(DictKey(heal_names::child), child);
    const auto answer = client.send(ask);
    EXPECT_TRUE(answer);
    return std::string(answer->dict.get_text(heal_names::failure).value_or(""));
  }
};

TEST_F(SplitBrainTest, OfDataIsEndedByTheBiggerFileOrTheBrickOfChoice) {
  for (const bool same_size : {false, true})
    splits(
        [&](GroupClient& client, int away) {
          const FdPtr fd = open_file(client, "f");
          ASSERT_TRUE(fd);
          const std::string text = away == 0 ? "first" : same_size ? "other" : "other, longer";
          ASSERT_TRUE(client.write(fd, 0, text));
        },
        [&](SimGroup& group, GroupClient& client) {
          EXPECT_EQ(resolve(client, HealOp::bigger_file), same_size ? "No bigger file" : "");
          if (same_size) {
            EXPECT_EQ(resolve(client, HealOp::source_brick, SimGroup::child(0)), "");
          }
          this_fiber::sleep_for(5s);
          EXPECT_EQ(client.content("f").value_or("?"), same_size ? "other" : "other, longer");
          expect_equal_and_clean(group);
          EXPECT_EQ(resolve(client, HealOp::bigger_file), "File not in split-brain");
        });
}

TEST_F(SplitBrainTest, OfAttributesNeedsTheBrickOfChoice) {
  splits(
      [](GroupClient& client, int away) {
        const auto found = client.lookup("f");
        ASSERT_TRUE(found);
        Setattr chmod{.loc = Loc::of(client.inode(found->stat)), .valid = setattr_valid::mode};
        chmod.stbuf.mode = away == 0 ? 0600 : 0640;
        ASSERT_TRUE(client.send(chmod));
      },
      [](SimGroup& group, GroupClient& client) {
        EXPECT_EQ(resolve(client, HealOp::latest_mtime),
                  "Use source-brick option to heal metadata split-brain");
        EXPECT_EQ(resolve(client, HealOp::source_brick, "nobody"), "Invalid brick name");
        EXPECT_EQ(resolve(client, HealOp::source_brick, SimGroup::child(1)), "");
        this_fiber::sleep_for(5s);
        expect_equal_and_clean(group);
        EXPECT_EQ(client.lookup("f")->stat.mode & 07777, 0600u);
      });
}

}  // namespace
}  // namespace ashlar
