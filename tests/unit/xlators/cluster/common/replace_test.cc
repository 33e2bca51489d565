// The conditional rename on replicated and dispersed sets, and across subvolumes.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/names/replace_condition.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

enum class ReplacedSet : std::uint8_t { replica, arbiter, disperse };

class ReplaceTest : public GroupTest, public testing::WithParamInterface<ReplacedSet> {
 public:
  static bool is_dispersed() { return GetParam() == ReplacedSet::disperse; }

  void with_client(std::size_t subvolumes,
                   const std::function<void(SimGroup&, GroupClient&)>& body) {
    const SimGroup::Plan plan{
        .bricks = 3 * subvolumes,
        .has_arbiter = GetParam() == ReplacedSet::arbiter,
        .redundancy = is_dispersed() ? 1U : 0U,
        .options = is_dispersed() ? OptionMap{{"background-heals", "0"}}
                                  : OptionMap{{"quorum-type", "auto"}, {"entry-self-heal", "off"}},
        .subvolumes = subvolumes};
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      settle();
      body(group, client);
      graph->stop();
    }));
  }
  /// Creates a file whose content is its name.
  static Gfid make(GroupClient& client, const std::string& name) {
    make_file(client, name, name);
    return client.lookup(name).value_or(Lookup::Reply{}).stat.gfid;
  }
  /// Returns "done", "refused" or the text of another errno.
  static std::string replace(GroupClient& client, const std::string& from, const std::string& to,
                             const Gfid& expected) {
    Rename op{.from = Loc::of(client.root(), from), .to = Loc::of(client.root(), to)};
    op.xdata.set_gfid(replace_condition::key, expected);
    const Result<Rename::Reply> reply = client.send(op);
    if (reply) return "done";
    if (replace_condition::is_refusal(reply.error())) return "refused";
    return std::string(describe(reply.error().code));
  }
  static std::size_t bricks_with(const SimGroup& group, const std::string& name) {
    std::size_t count = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      count += std::filesystem::exists(group.path(brick) + "/" + name) ? 1 : 0;
    return count;
  }
  static void expect_no_blame(SimGroup& group) {
    settle();
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
  }
};

INSTANTIATE_TEST_SUITE_P(Sets, ReplaceTest,
                         testing::Values(ReplacedSet::replica, ReplacedSet::arbiter,
                                         ReplacedSet::disperse));

TEST_P(ReplaceTest, ARefusalChangesNothingAndBlamesNoBrickEvenIfOneIsDown) {
  with_client(1, [](SimGroup& group, GroupClient& client) {
    const Gfid old = make(client, "name");
    const Gfid fresh = make(client, "fresh");
    settle();
    group.stop(1);
    settle();
    Gate& gate = SimGroup::gate(client.graph(), 0);
    gate.seen.clear();
    EXPECT_EQ(replace(client, "fresh", "name", fresh), "refused");
    EXPECT_EQ(replace(client, "fresh", "name", Gfid::null()), "refused");
    EXPECT_EQ(replace(client, "fresh", "free", old), "refused");
    EXPECT_EQ(std::ranges::count(gate.seen, "rename"), 0);
    expect_no_blame(group);
    EXPECT_EQ(replace(client, "fresh", "name", old), "done");
    EXPECT_EQ(client.content("name").value_or("?"), "fresh");
  });
}

TEST_P(ReplaceTest, AStaleBrickNeitherAcceptsTheOldFileNorRefusesTheCurrentOne) {
  with_client(1, [](SimGroup& group, GroupClient& client) {
    const Gfid first = make(client, "name");
    const Gfid second = make(client, "second");
    make(client, "third");
    settle();
    group.stop(0);
    settle();
    ASSERT_EQ(replace(client, "second", "name", first), "done");
    settle();
    group.start(0);
    settle();
    ASSERT_EQ(bricks_with(group, "second"), 1U);
    // The stale replica is then needed for the quorum.
    if (!is_dispersed()) group.stop(2);
    settle();
    EXPECT_EQ(replace(client, "third", "name", first), "refused");
    EXPECT_EQ(bricks_with(group, "third"), 3U);
    EXPECT_EQ(replace(client, "third", "name", second), "done");
    group.start(2);
    settle();
    heal_all(group);
    expect_no_blame(group);
    EXPECT_EQ(client.content("name").value_or("?"), "third");
    EXPECT_EQ(bricks_with(group, "second") + bricks_with(group, "third"), 0U);
  });
}

TEST_P(ReplaceTest, OneBrickWithoutSupportFailsTheRenameBeforeAnyChange) {
  with_client(1, [](SimGroup& group, GroupClient& client) {
    const Gfid old = make(client, "name");
    make(client, "fresh");
    Gate& gate = SimGroup::gate(client.graph(), 1);
    bool has_condition = false;
    gate.on_xdata = [&](Dict& xdata) { has_condition = xdata.contains(replace_condition::key); };
    gate.before = [&](std::string_view) { return has_condition ? Errno::opnotsupp : Errno::ok; };
    EXPECT_EQ(replace(client, "fresh", "name", old), describe(Errno::opnotsupp));
    gate.on_xdata = {};
    gate.before = {};
    EXPECT_EQ(bricks_with(group, "fresh"), 3U);
    expect_no_blame(group);
  });
}

// A create takes none of distribute's locks, so only the check at the commit point can see it.
TEST_P(ReplaceTest, AFileThatIsCreatedDuringTheRenameIsNeverReplaced) {
  with_client(3, [](SimGroup& group, GroupClient& client) {
    const auto graph = group.start_client();
    GroupClient rival(*graph, 2);
    settle();
    int renames = 0, refusals_at_commit = 0;
    bool is_committing = false;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(client.graph(), brick).on_xdata = [&](Dict& xdata) {
        is_committing = is_committing || xdata.contains(replace_condition::key);
      };
    for (int round = 0; round < 160; ++round) {
      const std::string from = "from" + std::to_string(round), to = "to" + std::to_string(round);
      make(client, from);
      bool is_created = false;
      is_committing = false;
      Nursery beside;
      Condition begun;
      auto requests_left = static_cast<std::size_t>(round);  // until the create begins
      beside.spawn([&] {
        begun.wait_until([&] { return requests_left == 0; });
        is_created = rival.create(rival.root(), to, O_RDWR | O_EXCL).has_value();
      });
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(client.graph(), brick).before = [&](std::string_view) {
          if (requests_left > 0 && --requests_left == 0) begun.notify_all();
          return Errno::ok;
        };
      const std::string outcome = replace(client, from, to, Gfid::null());
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(client.graph(), brick).before = {};
      requests_left = 0;
      begun.notify_all();
      beside.join();
      renames += is_created ? 0 : 1;
      refusals_at_commit += is_created && is_committing ? 1 : 0;
      EXPECT_EQ(outcome, is_created ? "refused" : "done") << round;
      EXPECT_EQ(client.content(to).value_or("?"), is_created ? "" : from) << round;
      EXPECT_EQ(client.content(from).value_or("gone"), is_created ? from : "gone") << round;
    }
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(client.graph(), brick).on_xdata = {};
    EXPECT_GT(std::min(renames, refusals_at_commit), 3) << renames << ' ' << refusals_at_commit;
    expect_no_blame(group);
    graph->stop();
  });
}

}  // namespace
}  // namespace ashlar
