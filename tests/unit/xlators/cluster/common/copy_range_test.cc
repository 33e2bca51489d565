// copy_file_range on replicated and dispersed sets whose bricks fail.
#include <algorithm>
#include <chrono>
#include <fstream>
#include <functional>
#include <string>
#include <string_view>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

enum class CopiedSet : std::uint8_t { replica, arbiter, disperse };

class CopyRangeTest : public GroupTest, public testing::WithParamInterface<CopiedSet> {
 public:
  /// The file "source" has `content`, and "clone" is empty.
  void with_files(const std::function<void(SimGroup&, GroupClient&)>& body,
                  std::uint64_t seed = 1) {
    const SimGroup::Plan plan{
        .has_arbiter = GetParam() == CopiedSet::arbiter,
        .redundancy = is_dispersed() ? 1U : 0U,
        .options = is_dispersed() ? OptionMap{} : OptionMap{{"quorum-type", "auto"}}};
    REQUIRE_BRICKS(simulate(seed, plan, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "source", content);
      make_file(client, "clone", "");
      settle();
      body(group, client);
      graph->stop();
    }));
  }
  static bool is_dispersed() { return GetParam() == CopiedSet::disperse; }

  static Result<CopyFileRange::Reply> copy(GroupClient& client, const std::string& from = "source",
                                           const std::string& to = "clone",
                                           std::uint64_t offset = 0) {
    return client.send(CopyFileRange{.from = open_file(client, from),
                                     .to = open_file(client, to),
                                     .off_out = offset,
                                     .size = 8192});
  }
  static Errno error_of(const Result<CopyFileRange::Reply>& reply) {
    return reply ? Errno::ok : reply.error().code;
  }
  static std::function<Errno(std::string_view)> failing(std::string_view fop, Errno code) {
    return [=](std::string_view name) { return name == fop ? code : Errno::ok; };
  }
  static void expect_refusal(GroupClient& client) {
    EXPECT_EQ(error_of(copy(client)), Errno::xdev);
    for (std::size_t brick = 0; brick < 3; ++brick)
      EXPECT_EQ(std::ranges::count(SimGroup::gate(client.graph(), brick).seen, "copy_file_range"),
                0);
    EXPECT_EQ(client.content("clone").value_or("unreadable"), "");
  }

  const std::string content = std::string(3000, 'a') + std::string(2001, 'b');
};

TEST_P(CopyRangeTest, TheSourceLimitsTheRangeAndNothingIsLeftToHeal) {
  with_files([&](SimGroup& group, GroupClient& client) {
    const auto reply = copy(client);
    ASSERT_TRUE(reply) << describe(reply.error());
    EXPECT_EQ(reply->copied, content.size());
    EXPECT_EQ(reply->stat.size, content.size());
    EXPECT_EQ(reply->prestat.size, 0U);
    EXPECT_EQ(reply->poststat.size, content.size());
    EXPECT_EQ(client.content("clone").value_or(""), content);
    settle();
    for (std::size_t brick = 0; brick < 3; ++brick) {
      EXPECT_TRUE(index_of(group.path(brick)).empty());
      EXPECT_EQ(group.locks(brick), 0U);
    }
  });
}

TEST_P(CopyRangeTest, ABrickThatFailsTheCopyIsHealed) {
  with_files([&](SimGroup& group, GroupClient& client) {
    SimGroup::gate(client.graph(), 0).before = failing("copy_file_range", Errno::nospc);
    ASSERT_TRUE(copy(client));
    EXPECT_EQ(client.content("clone").value_or(""), content);
    settle();
    heal_all(group);
    group.stop(1);
    settle();
    EXPECT_EQ(client.content("clone").value_or(""), content);
  });
}

TEST_P(CopyRangeTest, ACopyThatFailsMidwayOnAllBricksLeavesThemEqual) {
  with_files([&](SimGroup& group, GroupClient& client) {
    SimGroup::gate(client.graph(), 0).after = failing("copy_file_range", Errno::nospc);
    for (const std::size_t brick : {1U, 2U})
      SimGroup::gate(client.graph(), brick).before = failing("copy_file_range", Errno::nospc);
    EXPECT_EQ(error_of(copy(client)), Errno::nospc);
    if (is_dispersed()) {
      EXPECT_EQ(client.content("clone").value_or("unreadable"), "");
      ASSERT_TRUE(client.write(open_file(client, "clone"), 8000, "x"));
    }
    settle();
    heal_all(group);
    group.stop(1);
    settle();
    const std::string first = client.content("clone").value_or("unreadable");
    group.start(1);
    settle();
    group.stop(0);
    settle();
    EXPECT_EQ(client.content("clone").value_or(""), first);
    if (is_dispersed()) {
      EXPECT_EQ(first, std::string(8000, '\0') + "x");
    }
  });
}

TEST_P(CopyRangeTest, IsRefusedWhileABrickIsDownOrStale) {
  with_files([&](SimGroup& group, GroupClient& client) {
    const FdPtr source = open_file(client, "source"), clone = open_file(client, "clone");
    group.stop(0);
    settle();
    expect_refusal(client);
    ASSERT_TRUE(client.write(source, 0, "new"));
    // No heal can write to the brick, so it stays stale.
    SimGroup::gate(client.graph(), 0).before = failing(Write::name, Errno::nospc);
    group.start(0);
    settle();
    EXPECT_EQ(error_of(client.send(CopyFileRange{.from = source, .to = clone, .size = 8192})),
              Errno::xdev);
  });
}

TEST_P(CopyRangeTest, IsRefusedIfABrickDoesNotKnowIt) {
  with_files([&](SimGroup&, GroupClient& client) {
    SimGroup::gate(client.graph(), 2).before = failing("ipc", Errno::opnotsupp);
    expect_refusal(client);
  });
}

TEST_P(CopyRangeTest, IsRefusedForAFileThatMayBeMigrating) {
  with_files([&](SimGroup&, GroupClient& client) {
    ASSERT_TRUE(client.send(Fsetattr{.fd = open_file(client, "source"),
                                     .stbuf = {.mode = S_IFREG | S_ISVTX | S_ISGID | 0644},
                                     .valid = setattr_valid::mode}));
    expect_refusal(client);
  });
}

TEST_P(CopyRangeTest, OppositeCopiesOfTwoClientsEnd) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed)
    with_files(
        [&](SimGroup& group, GroupClient& client) {
          auto graph = group.start_client();
          GroupClient other(*graph, 2);
          this_fiber::sleep_for(1s);
          ASSERT_TRUE(copy(client));
          const auto repeat = [](GroupClient& who, const std::string& from, const std::string& to) {
            for (std::uint64_t i = 1; i <= 5; ++i) EXPECT_TRUE(copy(who, from, to, i * 8192));
          };
          Nursery both;
          both.spawn([&] { repeat(client, "source", "clone"); });
          both.spawn([&] { repeat(other, "clone", "source"); });
          both.join();
          graph->stop();
        },
        seed);
}

INSTANTIATE_TEST_SUITE_P(Sets, CopyRangeTest,
                         testing::Values(CopiedSet::replica, CopiedSet::arbiter,
                                         CopiedSet::disperse));

using ReplicaCopyTest = CopyRangeTest;
INSTANTIATE_TEST_SUITE_P(Sets, ReplicaCopyTest, testing::Values(CopiedSet::replica));

TEST_P(ReplicaCopyTest, HealPrefersAWholeCopyToTornOnes) {
  with_files([&](SimGroup& group, GroupClient& client) {
    ASSERT_TRUE(client.write(open_file(client, "clone"), 0, std::string(content.size(), 'o')));
    settle();
    for (const std::size_t brick : {1U, 2U})
      SimGroup::gate(client.graph(), brick).before = [&, brick](std::string_view fop) {
        if (fop != "copy_file_range") return Errno::ok;
        std::fstream(group.path(brick) + "/clone") << content.substr(0, 100);
        return Errno::nospc;
      };
    EXPECT_EQ(error_of(copy(client)), Errno::nospc);
    settle();
    heal_all(group);
    EXPECT_TRUE(client.content("clone") == content);
  });
}

}  // namespace
}  // namespace ashlar
